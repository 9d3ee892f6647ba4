/** Lines written to stderr before and after a measurement, to find the GC log entries that belong to it. */
export const FROM_HERE = "measured from here\n";
export const TO_HERE = "measured to here\n";
