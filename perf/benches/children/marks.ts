/** Markers that delimit the measured part of the GC log. */
export const FROM_HERE = "measured from here\n";
export const TO_HERE = "measured to here\n";
