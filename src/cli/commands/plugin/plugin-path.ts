/** The API route of a plugin; slashes in its name are not encoded. */
export function pluginPath(name: string): `/plugins/${string}` {
  return `/plugins/${name.split('/').map(encodeURIComponent).join('/')}`
}
