/** The no-op task for the thread pool peers. */
export default function nothing(): number {
  return 0;
}
