/** Generates the files of contexts and archives, and ignore files. */
import { basename, dirname, relative } from 'node:path'
import { CAPABILITIES, SALT, type Entry } from './build.ts'
import type { Dice } from './dice.ts'

const FOLDER_NAMES = ['src', 'conf', 'lib', 'docs', 'data', 'sub', '.hidden', 'my dir', 'tmp', 'v1.0']
const FILE_NAMES = 'a.txt b.txt c.md README.md app.js main.go run.sh Makefile .env x.log index.html y'.split(' ')
const ODD_NAMES = [
  'with space.txt',
  'ünï.txt',
  '日本.md',
  '-dash',
  'a[1].txt',
  'do$lar',
  "it's",
  'a#b',
  'A.TXT',
  '!bang',
]
const LONG_NAME = `${'long-'.repeat(24)}.txt`
export const FILE_MODES = [0o644, 0o644, 0o644, 0o755, 0o755, 0o600, 0o444, 0o664, 0o777, 0o4755, 0o2755, 0o640]
export const FOLDER_MODES = [0o755, 0o755, 0o755, 0o700, 0o775, 0o777, 0o1777, 0o2775, 0o555]

export function makeText(dice: Dice): string {
  return dice.chance(0.1) ? '' : `${dice.pick(['one', 'two', 'six'])} ${dice.between(0, 9)} ${SALT}\n`
}

export function makeAttributes(dice: Dice): Readonly<Record<string, string>> {
  return dice.chance(0.6)
    ? { 'security.capability': dice.pick(CAPABILITIES) }
    : { 'user.note': dice.pick(['red', 'green']) }
}

/** A path below `root` that no entry has. */
export function makePath(dice: Dice, root: string, entries: readonly Entry[], names?: readonly string[]): string {
  const folders = entries.filter(({ type, path }) => type === 'directory' && path.startsWith(`${root}/`))
  const parent = folders.length === 0 || dice.chance(0.35) ? root : dice.pick(folders).path
  const name = dice.pick(names ?? (dice.chance(0.15) ? [...ODD_NAMES, LONG_NAME] : FILE_NAMES))
  const path = `${parent}/${name}`
  return entries.some(entry => entry.path === path) ? `${parent}/${dice.serial()}${name}` : path
}

/** A target for the link at `path`: mostly another entry, else nothing, or a place outside of the tree. */
export function makeTarget(dice: Dice, root: string, path: string, entries: readonly Entry[]): string {
  const others = entries.filter(entry => entry.path.startsWith(`${root}/`) && entry.path !== path)
  if (others.length === 0 || dice.chance(0.2)) return dice.pick(['missing', '/etc/passwd', '../../../up', '/no/where'])
  const other = dice.pick(others).path
  return dice.chance(0.2) ? other.slice(root.length) : relative(dirname(path), other) || '.'
}

export function makeEntry(dice: Dice, root: string, entries: readonly Entry[]): Entry {
  const files = entries.filter(({ type, path, members }) => type === 'file' && !members && path.startsWith(`${root}/`))
  const owner = dice.chance(0.15) ? { owner: [dice.pick([1000, 7]), dice.pick([50, 7])] as const } : {}
  const file = (): Entry => ({
    path: makePath(dice, root, entries),
    type: 'file',
    mode: dice.pick(FILE_MODES),
    text: makeText(dice),
    ...owner,
    ...(dice.chance(0.1) ? { attributes: makeAttributes(dice) } : {}),
  })
  const folder = (): Entry => {
    const path = makePath(dice, root, entries, FOLDER_NAMES)
    return { path, type: 'directory', mode: dice.pick(FOLDER_MODES), ...owner }
  }
  const symlink = (): Entry => {
    const path = makePath(dice, root, entries, ['current', 'link', 'l.txt'])
    return { path, type: 'symlink', text: makeTarget(dice, root, path, entries) }
  }
  // An archive repeats the mode, owner and attributes of a file for each of its names.
  const hardLink = (): Entry => {
    const target = dice.pick(files)
    return { ...target, path: makePath(dice, root, entries), type: 'link', text: target.path }
  }
  return dice.weighted<Entry>([
    [10, file],
    [entries.length < 3 ? 15 : 3, folder],
    [2.5, symlink],
    [files.length > 0 ? 0.7 : 0, hardLink],
    [0.1, () => ({ path: makePath(dice, root, entries, ['pipe']), type: 'fifo' })],
  ])
}

export function makeTree(dice: Dice, root: string, count: number): Entry[] {
  const entries: Entry[] = []
  while (entries.length < count) entries.push(makeEntry(dice, root, entries))
  return entries
}

export function makeMembers(dice: Dice): Entry[] {
  const start = dice.pick(['', './', 'package/'])
  const move = (path: string): string => path.replace('root/', start)
  // Archives need not name the folders of their files.
  return makeTree(dice, 'root', dice.between(2, 6))
    .filter(({ type }) => type !== 'directory' || dice.chance(0.8))
    .map(entry => ({
      ...entry,
      path: move(entry.path),
      ...(entry.type === 'link' ? { text: move(entry.text ?? '') } : {}),
    }))
}

export function makeArchive(dice: Dice): Entry {
  const name = `${dice.serial()}${dice.pick(['.tar', '.tar.gz', '.tgz', '.bin'])}`
  return { path: `context/pack${name}`, type: 'file', members: makeMembers(dice) }
}

/** A tree for `COPY rootfs/ /`, whose folders meet folders and links of the base image. */
export function makeOverlay(dice: Dice): Entry[] {
  const folders = new Set(
    dice.several(1, 2, () => dice.pick(['etc', 'tmp', 'srv', 'usr/lib', 'home/app', 'opt', 'lib'])),
  )
  return [
    { path: 'context/rootfs', type: 'directory' },
    ...[...folders].map((name): Entry => ({
      path: `context/rootfs/${name}/added`,
      type: 'file',
      text: makeText(dice),
    })),
  ]
}

export function makeIgnoreRule(dice: Dice, entries: readonly Entry[]): string {
  const paths = entries.flatMap(({ path }) => /^context\/(.*)/.exec(path)?.[1] ?? [])
  const path = dice.pick(paths)
  return dice.weighted([
    [4, () => dice.pick(['', '', '/', './', '  ']) + path + dice.pick(['', '', '/', ' '])],
    [3, () => dice.pick(['*.md', '**/*.md', '*/*.txt', '**/.env', '.*', '*.lo?', '**/[a-b].txt', '*/*/*', '**/tmp'])],
    [1, () => `**/${basename(path)}`],
    [1, () => `${dirname(path)}/${dice.pick(['*', '**', '*.txt'])}`.replace(/^\.\/\*+$/, '*.js')],
    [3, () => `!${dice.pick([path, path, '**/a.txt', `**/${basename(path)}`])}`],
    [1, () => dice.pick(['# a comment', '', 'Dockerfile', '.dockerignore', 'src/../docs'])],
  ])
}
