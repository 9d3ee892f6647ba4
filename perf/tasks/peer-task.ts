/** The no-op task for the thread pool libraries that Plasmid is compared with. */
export default function nothing(): number {
  return 0;
}
