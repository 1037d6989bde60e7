import type { SentFile } from '../generated/buildkit/filesync.ts'
import type { ContextFolder } from './build-request.ts'

/** A file of a client's folder, as BuildKit's clients describe it. */
export type ClientFile = SentFile

/** The files of a folder that a build asks for. */
export interface FileSelection {
  readonly includes: readonly string[]
  readonly excludes: readonly string[]
  /** Only these, and what their links lead to: cleaned and sorted. None for the whole folder. */
  readonly paths: readonly string[]
}

/** Groups of directories that a client lists side by side, and beside all other files. */
export type Shards = readonly (readonly string[])[]

/** Contents of a file on their way. */
export interface FileContents {
  /** Waits for more of them. Undefined after the last piece. */
  next(): Promise<readonly Uint8Array[] | undefined>
  /** Waits for all of them. */
  whole(): Promise<Uint8Array>
}

/** One call, in which a client lists files and then sends the contents of those that are asked for. */
export interface FileTransfer extends Disposable {
  /** Settles at the end of the list. */
  readonly listed: Promise<void>
  /**
   * Asks for contents at once. They wait in memory until they are read; only a file that is being read may be large.
   * @param id the file's place in the list
   * @param bytesMax the rest is dropped
   */
  ask(id: number, bytesMax: number): FileContents
}

/**
 * Begins a transfer from a client's folder.
 * @param onListed gets the message for each file, depth first and by the bytes of the names
 */
export type FolderSender = (selection: FileSelection, onListed: (message: Uint8Array) => void) => FileTransfer

export interface ClientFolder {
  /** The client's name for the folder, the same for each build; '' for none. */
  readonly key: string
  /** Its name in the build, such as "context". */
  readonly name: string
  readonly selection: FileSelection
  readonly sender: FolderSender
}

/** Folders of clients, kept from build to build. */
export interface ClientFolders {
  /** A copy with the selected files and no others, which nothing else uses until its disposal. */
  use(folder: ClientFolder): Promise<ContextFolder>
}
