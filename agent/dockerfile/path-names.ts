/** Splits a path into segments, resolving "." and "..". A ".." cannot climb above the start. */
export function pathNames(path: string): readonly string[] {
  const names: string[] = []
  for (const name of path.split('/')) {
    if (name === '..') names.pop()
    else if (name !== '' && name !== '.') names.push(name)
  }
  return names
}
