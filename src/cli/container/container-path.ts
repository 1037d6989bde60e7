export type ContainerPath = `/containers/${string}`

/** The API route of a container, by ID or by name, with or without a leading slash. */
export function containerPath(name: string): ContainerPath {
  return `/containers/${encodeURIComponent(name.replace(/^\//, ''))}`
}
