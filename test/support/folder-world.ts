/** A project's folder and its volume on one disk, joined by the code of `shoal up` and of the node. */
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { ConfinedRoot } from '../../agent/engine/files/confined-root.ts'
import { readSentRecord, sentRecordPath } from '../../agent/engine/volume/sent-record.ts'
import { HOST_FILES } from '../../agent/engine/volume/volume-files.ts'
import { NOTHING_SENT, type FolderChanges, type SentFiles } from '../../src/api/engine/sent-files.ts'
import { compareFolder } from '../../src/cli/up/compare-folder.ts'
import { selectFiles, type VolumeReader } from '../../src/cli/up/ignored-files.ts'
import { ignoredOrigin, listFolder } from '../../src/cli/up/local-folder.ts'
import { packChanges } from '../../src/cli/up/send-folders.ts'
import type { DataFolder } from '../../src/compose/project/data-folders.ts'
import { findFile, listFiles } from '../../src/features/volumes/node/folders/find-files.ts'
import { updateFolder } from '../../src/features/volumes/node/folders/update-folder.ts'

/** By path: a file's text, `-> TARGET` for a link, or undefined to delete. */
type Edits = Readonly<Record<string, string | undefined>>

interface UpOptions {
  /** Runs after the plan and the upload, just before the containers are frozen. */
  readonly meanwhile?: () => void
  readonly origin?: string | undefined
  /** As with `--send`. */
  readonly isForced?: boolean
  /** The node stops after this many changes. */
  readonly crashAfter?: number
}

export class FolderWorld implements Disposable {
  readonly #top = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'shoal-folders-')))
  readonly #subpaths: readonly string[]
  #nodes = 1
  #filledAtMs = 0
  readonly local: string
  /** The files that the last `up` would have asked about. */
  foreign: readonly string[] = []
  /** A folder of the node that is no part of the volume. */
  readonly outside = join(this.#top, 'outside')

  constructor(subpaths: readonly string[] = [], name = 'folder') {
    this.local = join(this.#top, 'project', name)
    this.#subpaths = subpaths
    for (const folder of [this.local, this.outside, this.data]) fs.mkdirSync(folder, { recursive: true })
  }

  get data(): string {
    return join(this.#top, `node-${this.#nodes}/_data`)
  }

  edit(edits: Edits): void {
    change(this.local, edits)
  }

  /** Writes as a container does. */
  write(edits: Edits): void {
    change(this.data, edits)
  }

  files(folder = this.data): Readonly<Record<string, string>> {
    const below = (name: string): readonly (readonly [string, string])[] => {
      const path = join(folder, name)
      const stats = fs.lstatSync(path)
      if (stats.isDirectory()) return fs.readdirSync(path).flatMap(each => below(join(name, each)))
      return [[name, stats.isFile() ? fs.readFileSync(path, 'utf8') : `-> ${fs.readlinkSync(path)}`]]
    }
    return Object.fromEntries(below(''))
  }

  async sent(): Promise<SentFiles> {
    return (await readSentRecord(HOST_FILES, this.data)) ?? NOTHING_SENT
  }

  /** @returns "sent", "unchanged", "held: PATHS" or "conflict: PATHS" */
  async up(options: UpOptions = {}): Promise<string> {
    const signal = new AbortController().signal
    const listed = await listFolder(this.#folder(), { environment: process.env, signal, isCommit: false })
    if (listed.problem !== undefined) throw new Error(listed.problem)
    const { origin = listed.origin } = options
    const files = new Map(
      [...listed.files].map(([path, file]) => [
        path,
        file.Origin ? { ...file, Origin: file.Origin.replace(listed.origin, origin) } : file,
      ]),
    )
    const volume = this.#reader()
    const [mine, sent] = [{ ...listed, origin, files }, await this.sent()]
    const { local, before, held } = await selectFiles(
      this.#folder(),
      mine,
      sent,
      volume,
      () => options.isForced === true,
    )
    const comparison = await compareFolder(local, before, this.#subpaths, volume.find)
    if (comparison.conflicts.length > 0) return `conflict: ${comparison.conflicts.join()}`
    await this.put(comparison, options)
    this.foreign = comparison.foreign
    if (held.length > 0) return `held: ${held.map(({ path }) => path || '.').join()}`
    return comparison.Changes.length > 0 ? 'sent' : 'unchanged'
  }

  /** Copies the folder into the volume, as the first `up` does. Shoal 0.5.0 did not record ignored files. */
  async fill({ recordsIgnored = true } = {}): Promise<void> {
    const signal = new AbortController().signal
    const local = await listFolder(this.#folder(), { environment: process.env, signal, isCommit: false })
    execFileSync('cp', ['-a', `${this.local}/.`, this.data])
    const Files = [...local.files.values()].filter(({ Origin }) => recordsIgnored || Origin !== ignoredOrigin(local))
    await this.put({ Changes: [], Sent: { Serial: 1, Files, Versions: {} } })
    // The kernel's clock for files advances in ticks.
    const { files = [] } = (await this.#reader().list([''])) ?? {}
    const newestMs = Math.max(0, ...files.map(({ ModifiedAtMs }) => ModifiedAtMs))
    do fs.writeFileSync(join(this.#top, 'now'), 'x')
    while ((this.#filledAtMs = fs.statSync(join(this.#top, 'now')).mtimeMs) <= newestMs)
  }

  #reader(): VolumeReader {
    return {
      find: async paths => {
        await using root = await ConfinedRoot.open(this.data, { writable: false })
        return await Promise.all(paths.map(path => findFile(root, path)))
      },
      list: async paths => {
        await using root = await ConfinedRoot.open(this.data, { writable: false })
        const { Files: files, IsComplete: isComplete } = await listFiles(root, paths)
        return { files, isComplete, filledAtMs: this.#filledAtMs }
      },
    }
  }

  async put(changes: FolderChanges, { meanwhile, crashAfter = Infinity }: UpOptions = {}): Promise<void> {
    let made = 0
    const alone = (work: (assertAlone: () => void) => Promise<void>): Promise<void> => {
      meanwhile?.()
      return work(() => {
        if (made++ >= crashAfter) throw new Error('crash')
      })
    }
    await updateFolder({ data: this.data, alone, flush: async () => {} }, packChanges(this.#folder(), changes))
  }

  /** Moves the volume to a node that has just joined. An older node loses the record. */
  move({ keepsRecord }: { readonly keepsRecord: boolean }): void {
    const from = dirname(this.data)
    this.#nodes++
    execFileSync('cp', ['-a', from, dirname(this.data)])
    if (!keepsRecord) fs.rmSync(sentRecordPath(this.data), { force: true })
  }

  [Symbol.dispose](): void {
    fs.rmSync(this.#top, { recursive: true })
  }

  #folder(): DataFolder {
    return {
      volume: 'folder',
      path: './folder',
      source: this.local,
      content: fs.readdirSync(this.local).length === 0 ? 'none' : 'folder',
      subpaths: this.#subpaths,
      isInGit: fs.existsSync(join(this.local, '../.git')),
      isOfPreview: false,
    }
  }
}

/** Whatever is in the way of a path is removed. */
function change(folder: string, edits: Edits): void {
  for (const [name, text] of Object.entries(edits)) {
    let path = folder
    for (const part of name.split('/')) {
      if (fs.lstatSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) {
        fs.rmSync(path, { force: true })
        fs.mkdirSync(path)
      }
      path = join(path, part)
    }
    fs.rmSync(path, { recursive: true, force: true })
    if (text?.startsWith('-> ')) fs.symlinkSync(text.slice(3), path)
    else if (text !== undefined) fs.writeFileSync(path, text)
  }
}
