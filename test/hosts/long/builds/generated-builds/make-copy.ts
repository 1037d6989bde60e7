/** Generates COPY and ADD. */
import { basename, dirname, extname, join } from 'node:path'
import type { Entry } from './build.ts'
import type { Dice } from './dice.ts'
import { makeDocument, makeHeredoc } from './make-words.ts'
import type { Instruction, Scope } from './scope.ts'

/** The entry that a link leads to within its tree. */
function resolve(entry: Entry | undefined, tree: readonly Entry[]): Entry | undefined {
  if (entry?.type !== 'symlink') return entry
  const { path, text = '' } = entry
  const target = join('/', text.startsWith('/') ? '' : dirname(path), text).slice(1)
  const next = tree.find(each => each.path === target)
  return resolve(
    next,
    tree.filter(each => each !== entry),
  )
}

/** A path of the tree that exists, also by way of a linked folder. */
export function makeExistingPath(dice: Dice, tree: readonly Entry[]): string {
  const present = tree.filter(entry => resolve(entry, tree) !== undefined && entry.type !== 'fifo')
  const links = present.filter(({ type }) => type === 'symlink')
  if (present.length === 0) return '.'
  const entry = dice.pick(links.length > 0 && dice.chance(0.15) ? links : present)
  const children = present.filter(({ path }) => dirname(path) === resolve(entry, tree)?.path)
  const isThrough = entry.type === 'symlink' && children.length > 0 && dice.chance(0.6)
  return isThrough ? `${entry.path}/${basename(dice.pick(children).path)}` : entry.path
}

function makeSource(dice: Dice, tree: readonly Entry[]): string {
  const found = makeExistingPath(dice, tree)
  const path = found.replaceAll('[', '[[]').replace(/[$']/g, '?').replace(/^-/, './-')
  const isFolder =
    resolve(
      tree.find(entry => entry.path === found),
      tree,
    )?.type === 'directory'
  return dice.weighted([
    [8, () => dice.pick(['', '', '', './', '/', '../']) + path + (isFolder ? dice.pick(['', '/', '/.']) : '')],
    [2, () => dice.pick(['.', '.', './', '/'])],
    [2, () => join(dirname(path), dice.pick([`*${extname(path)}`, '*', '[a-c]*', '?*.???']))],
    [isFolder ? 2 : 0, () => `${path}/*`],
    [0.7, () => dice.pick(['*/*.txt', '*.none', '**/*.md', 's*', '*/'])],
    [0.5, () => `\${UNSET:-${path}}`],
    [0.03, () => dice.pick(['absent', 'absent/*'])],
  ])
}

function makeDestination({ dice }: Scope, isSingle: boolean): Instruction {
  const fresh = `/d${dice.serial()}`
  const existing = [
    '/tmp/',
    '/lib/',
    '/sbin/',
    '/srv/',
    '/var/run/',
    '/home/app/',
    '/lib/new/',
    '/srv/new/',
    '/shared/',
  ]
  return dice.weighted<Instruction>([
    [5, () => ({ text: fresh + dice.pick(['/', '/', '/deep/er/', '/.', '/${A:-none}/', '/a b/']), makes: fresh })],
    [isSingle ? 3 : 0.1, () => ({ text: fresh + dice.pick(['', '', '/name', '/x/../y']), makes: fresh })],
    [2, () => ({ text: dice.pick(['.', './', 'rel/', '../up/']) })],
    [2, () => ({ text: dice.pick(existing) })],
    [isSingle ? 0.6 : 0, () => ({ text: dice.pick(['/tmp', '/lib', '/srv', '/opt/su', '/lib/arch/libdemo.so']) })],
  ])
}

function makeFlags({ dice, hasShell, isNewer }: Scope, keyword: string, { makes }: Instruction): string[] {
  // dockerd 28 copies as without --link, which gives the same only where nothing has been before.
  const isLinked = (isNewer || makes !== undefined) && dice.chance(0.3)
  const names = hasShell && !isLinked ? ['app', 'app:staff', 'www:7', '7:www', 'root', '${UNSET:-app}'] : []
  const modes = [
    '755',
    '644',
    '0600',
    '777',
    '4755',
    '1777',
    '0',
    'u+x',
    'go-rwx',
    'a=rX',
    'u=rwx,g+s',
    '${UNSET:-750}',
  ]
  const patterns = ['*.md', '*.txt', '**/*.txt', 'src', 'sub/*', '.*', '!a.txt', 'a*']
  return [
    ...dice.maybe(0.25, () => `--chown=${dice.pick([...names, '1000', '7:8', '0:50'])}`),
    ...dice.maybe(0.2, () => `--chmod=${dice.pick(modes)}`),
    ...(isLinked ? [dice.pick(['--link', '--link', '--link=true', '--link=false'])] : []),
    ...(dice.chance(0.12) ? dice.several(1, 2, () => `--exclude=${dice.pick(patterns)}`) : []),
    ...dice.maybe(isNewer && keyword === 'COPY' ? 0.6 : 0, () => '--parents'),
  ]
}

function assemble(scope: Scope, keyword: string, from: readonly string[], sources: readonly string[]): Instruction {
  const destination = makeDestination(scope, sources.length === 1 && !/[*?[]/.test(sources.join('')))
  const paths = [...sources, destination.text]
  const isJson = paths.some(path => path.includes(' ')) || scope.dice.chance(0.1)
  const words = [
    keyword,
    ...from,
    ...makeFlags(scope, keyword, destination),
    isJson ? JSON.stringify(paths) : paths.join(' '),
  ]
  return { ...destination, text: words.join(' ') }
}

function makeInline(scope: Scope): Instruction {
  const { dice } = scope
  const names = dice.pick([['EOF'], ['EOF'], ['one.conf', 'two.conf']])
  const documents = names.map(name => makeHeredoc(dice, name, makeDocument(dice)))
  const destination = makeDestination(scope, names.length === 1)
  const words = [...makeFlags({ ...scope, isNewer: false }, 'COPY', destination), ...documents.map(([start]) => start)]
  const line = [dice.pick(['COPY', 'COPY', 'ADD']), ...words, destination.text.replace(' ', '-')].join(' ')
  return { ...destination, text: line + documents.map(([, body]) => body).join('') }
}

export function makeCopy(scope: Scope): Instruction {
  const { dice, context, named, sources } = scope
  const some = (make: () => string): string[] => dice.several(1, dice.chance(0.75) ? 1 : 3, make)
  const archives = context.filter(({ members }) => members !== undefined).map(({ path }) => path)
  const fromSource = (): Instruction => {
    const { name, paths } = dice.pick(sources)
    return assemble(
      scope,
      'COPY',
      [`--from=${name}`],
      some(() => dice.pick(paths)),
    )
  }
  const fromContext = (): string[] => some(() => makeSource(dice, context))
  return dice.weighted([
    [8, () => assemble(scope, dice.pick(['COPY', 'COPY', 'COPY', 'ADD']), [], fromContext())],
    [
      archives.length * 2,
      () =>
        assemble(
          scope,
          'ADD',
          [],
          some(() => dice.pick([...archives, ...archives, 'pack*'])),
        ),
    ],
    [Math.min(sources.length * 2, 8), fromSource],
    [
      named.length > 0 ? 3 : 0,
      () =>
        assemble(
          scope,
          'COPY',
          ['--from=named'],
          some(() => makeSource(dice, named)),
        ),
    ],
    [1.5, () => makeInline(scope)],
    [
      context.some(({ path }) => path === 'rootfs') ? 3 : 0,
      () => ({ text: ['COPY', ...makeFlags(scope, 'COPY', { text: '/' }), 'rootfs/ /'].join(' ') }),
    ],
  ])
}
