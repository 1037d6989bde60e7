/** The API route of an image; slashes in its name are not encoded. */
export function imagePath(name: string): `/images/${string}` {
  return `/images/${name.split('/').map(encodeURIComponent).join('/')}`
}
