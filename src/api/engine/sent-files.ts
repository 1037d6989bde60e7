/** Shoal extension: what `shoal up` has sent to the volume of a project's folder, and the changes that it sends. */

/** The `Content` of a path at which there is nothing, or whose parent is no folder. */
export const MISSING = ''
export const FOLDER = 'folder'
/** The `Content` of a symbolic link is this, followed by its target. */
export const LINK = 'link '
/** The `Content` of a socket, a pipe, a device, or a file that is larger than any that is sent. */
export const OTHER = 'other'
export const SENT_FILE_BYTES_MAX = 256 * 2 ** 20
export const LISTED_FILES_MAX = 50_000
/** The first entry of an archive of changes. Each new file follows, named by the index of its change. */
export const CHANGES_ENTRY = 'changes.json'

export interface FileState {
  /** One of the constants above, or a file's SHA-256 in hex. */
  readonly Content: string
  readonly Mode: number
  readonly Uid: number
  readonly Gid: number
}

export interface SentFile extends FileState {
  /** Relative to the volume, with slashes. The root, '', is listed only if it got the folder's owner and mode. */
  readonly Path: string
  /**
   * Absent if git tracks the file. Otherwise it identifies the folder, on one computer, that has the original. It is
   * empty if the original is the volume's, and begins with "ignored " if git ignores the file.
   */
  readonly Origin?: string | undefined
}

export interface SentFiles {
  /** Grows by one with each update, so that the later of two concurrent updates is refused. */
  readonly Serial: number
  readonly Files: readonly SentFile[]
  /** By mounted subpath, '' for all: a text that changes with the files there. Absent until their first change. */
  readonly Versions: Readonly<Record<string, string>>
}

export const NOTHING_SENT: SentFiles = { Serial: 0, Files: [], Versions: {} }

export interface FoundFile extends FileState {
  /** The number of entries in a folder; otherwise 0. */
  readonly Entries: number
}

/** A path of a volume, as far as that is known without reading it. */
export interface ListedFile {
  readonly Path: string
  readonly IsFolder: boolean
  /** 0 for a folder. */
  readonly Bytes: number
  readonly ModifiedAtMs: number
}

export interface FileListing {
  readonly Files: readonly ListedFile[]
  /** False if there are more than LISTED_FILES_MAX. */
  readonly IsComplete: boolean
  /** When the volume was created on its present node. */
  readonly CreatedAt: string
}

export interface FileChange {
  readonly Path: string
  /** What the volume must have at the path. */
  readonly Before: Pick<FoundFile, 'Content' | 'Entries'>
  /** Absent: the path is deleted. */
  readonly After?: FileState | undefined
  /** The file has a mount of its own, which would go on showing the old file if another took its place. */
  readonly IsMounted?: boolean | undefined
}

export interface FolderChanges {
  readonly Changes: readonly FileChange[]
  readonly Sent: SentFiles
}

/** The path of the folder that holds a path; '' for the root. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')))
}

declare module './answers.ts' {
  interface Answers {
    /** `Sent` is absent if nothing is known of the volume's files. */
    'GET /shoal/volumes/{name}/sent': { readonly Sent?: SentFiles | undefined }
    'PUT /shoal/volumes/{name}/sent': void
    /** `Files` answers the request's `Paths`. `Listing` answers its `Below`, since Shoal 0.6.0. */
    'POST /shoal/volumes/{name}/files': { readonly Files: readonly FoundFile[]; readonly Listing?: FileListing }
  }
}
