import type { SentFile } from '../generated/buildkit/filesync.ts'
import type { ContextFolder } from './build-request.ts'

/** A file of a client's folder, as BuildKit's clients describe it. */
export type ClientFile = SentFile

/** The files of a folder that a build asks for. */
export interface FileSelection {
  readonly includes: readonly string[]
  readonly excludes: readonly string[]
  /** Restricts the selection to these paths and their symlink targets; cleaned and sorted. Empty: the whole folder. */
  readonly paths: readonly string[]
}

/** Groups of directories that a client lists in parallel with each other and with the remaining files. */
export type Shards = readonly (readonly string[])[]

/** The contents of a file that is being received. */
export interface FileContents {
  /** Waits for the next chunks. Undefined after the last one. */
  next(): Promise<readonly Uint8Array[] | undefined>
  /** Waits for the complete contents. */
  whole(): Promise<Uint8Array>
}

/** One call, in which a client lists files and then sends the contents of those that are asked for. */
export interface FileTransfer extends Disposable {
  /** Settles at the end of the list. */
  readonly listed: Promise<void>
  /**
   * Requests a file's contents now. They are buffered in memory until read, so only a file that is being read may be
   * large.
   * @param id the file's index in the list
   * @param bytesMax bytes beyond this limit are dropped
   */
  requestContents(id: number, bytesMax: number): FileContents
}

/**
 * Starts a transfer from a client's folder.
 * @param onListed called with each file's message, depth first and in byte order of the names
 */
export type FolderSender = (selection: FileSelection, onListed: (message: Uint8Array) => void) => FileTransfer

export interface ClientFolder {
  /** The client's name for the folder, the same for each build; '' for none. */
  readonly key: string
  /** The folder's name in the build, such as "context". */
  readonly name: string
  readonly selection: FileSelection
  readonly sender: FolderSender
}

/** Folders of clients, kept from build to build. */
export interface ClientFolders {
  /** Returns a copy with exactly the selected files, for exclusive use until it is disposed. */
  use(folder: ClientFolder): Promise<ContextFolder>
}
