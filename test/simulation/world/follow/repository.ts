import type { StackCommit } from '../../../../src/api/generated/objects.ts'
import { sha256Hex } from '../../../../src/system/sha256.ts'
import { requestOf, type StackFile } from '../stack-file.ts'

/** What a commit has in the folder of a stack. */
export interface Folder {
  /** The name of the file that `shoal up` would read. */
  readonly source: 'compose.yaml' | 'Dockerfile'
  readonly file: StackFile
}

export interface GitCommit extends StackCommit {
  /** By the name of the stack. */
  readonly folders: ReadonlyMap<string, Folder>
}

/** A git repository with one branch, and a folder for each stack. */
export class Repository {
  /** Outages that are under way. */
  outages = 0
  readonly #commits = new Map<string, GitCommit>()
  #head: GitCommit = { id: '0'.repeat(40), subject: 'first', folders: new Map() }

  get head(): GitCommit {
    return this.#head
  }

  folderOf(stack: string, commit: Pick<StackCommit, 'id'> | undefined): Folder | undefined {
    return this.#commits.get(commit?.id ?? '')?.folders.get(stack)
  }

  /** Adds a commit that replaces one folder, or deletes it. */
  commit(name: string, folder: Folder | undefined): void {
    const folders = new Map(this.#head.folders)
    if (folder === undefined) folders.delete(name)
    else folders.set(name, folder)
    const subject = `commit ${this.#commits.size + 1}`
    this.#head = { id: sha256Hex(subject).slice(0, 40), subject, folders }
    this.#commits.set(this.#head.id, this.#head)
  }
}

/** What `shoal up` makes of a folder that has only its Dockerfile. */
export function loneDockerfile(stack: string): Folder {
  return {
    source: 'Dockerfile',
    file: { name: stack, services: [{ name: 'web', image: 'built:1', order: 'start-first' }] },
  }
}

/** Equal for folders that ask for the same, whatever the order of their keys. */
export function contentKeyOf(folder: Folder | undefined): string {
  const sorted = (_key: string, value: unknown): unknown =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value
  return folder === undefined ? '' : sha256Hex(JSON.stringify(requestOf(folder.file), sorted))
}
