/** Returns the first place at which `holds` is true, or the list's length. It must also hold for all later places. */
export function firstWhere<T>(list: readonly T[], holds: (element: T) => boolean): number {
  let low = 0;
  for (let high = list.length; low < high; ) {
    const middle = (low + high) >>> 1;
    if (holds(list[middle] as T)) high = middle;
    else low = middle + 1;
  }
  return low;
}
