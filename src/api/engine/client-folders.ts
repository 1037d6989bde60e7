import type { SentFile } from '../buildkit/filesync.ts'
import type { ContextFolder } from './build-request.ts'

/** A file of a client's folder, as BuildKit's clients describe it. */
export type ClientFile = SentFile

export interface ClientFileContents {
  readonly stat: ClientFile
  readonly contents: AsyncIterable<Uint8Array>
}

/** Files of a client's folder that need not be transferred. It gets the whole list, in order. */
export interface KnownList {
  /** Whether the next file of the list is the known one in the same bytes. @param message that lists the file */
  isNext(message: Uint8Array): boolean
  /** Asked for the others. */
  has(file: ClientFile, message: Uint8Array): boolean
}

/** Groups of directories that a client lists side by side. Their lists follow that of all other files. */
export type Shards = readonly (readonly string[])[]

export interface FolderReceiver {
  /** Whether `receive` takes shards. */
  readonly canShard: boolean
  /** The files of the folder that are not known. */
  receive(known: KnownList, shards: Shards): AsyncIterable<ClientFileContents>
}

/** Folders of clients, kept from build to build. */
export interface ClientFolders {
  /**
   * Brings a folder up to date.
   * @param key the client's name for its folder
   * @returns undefined when another build uses the folder
   */
  use(key: string, name: string, receiver: FolderReceiver): Promise<ContextFolder | undefined>
}
