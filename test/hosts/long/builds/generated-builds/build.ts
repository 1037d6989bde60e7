/** The inputs of a build as plain data, which is generated, written to disk, shrunk and printed. */

/**
 * Stands for a word of its own in each run of a sequence. It is in the base images, the contents of files and the names
 * of cache mounts, so no run finds what another one left in a daemon's cache.
 */
export const SALT = 'SALT'

/** A file, folder or link. Folders on its path that have no entry get mode 755. */
export interface Entry {
  readonly path: string
  readonly type: 'file' | 'directory' | 'symlink' | 'link' | 'fifo'
  readonly mode?: number
  readonly owner?: readonly [uid: number, gid: number]
  /** The contents of a file, or the target of a link. */
  readonly text?: string
  /** Makes the file a tar archive, compressed if its name ends with gz. */
  readonly members?: readonly Entry[]
  readonly attributes?: Readonly<Record<string, string>>
  /** Seconds that are added to a fixed time of modification. Clients tell a changed file by that time. */
  readonly revision?: number
}

export interface Build {
  /** What was changed since the build before. */
  readonly edit: string
  /** One instruction each, with its continuation lines and here-documents. */
  readonly dockerfile: readonly string[]
  /** Below `context/`, and below `named/` for the named context. */
  readonly files: readonly Entry[]
  /** Of `docker build`, one word each. */
  readonly flags: readonly string[]
}

/** Builds of one folder, one after the other. */
export type Sequence = readonly Build[]

/** With this flag the result is an archive of the files, which shows attributes that layers leave out. */
export const TAR_OUTPUT = '--output=type=tar,dest=../result.tar'

/** Values of security.capability: cap_net_bind_service=ep and cap_net_raw=ep. */
export const CAPABILITIES = ['\x04', '\x20'].map(bits => `\x01\0\0\x02\0${bits}${'\0'.repeat(14)}`)
