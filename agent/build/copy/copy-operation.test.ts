/** The rules of COPY and ADD, on real files. A plain folder stands for the image. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { chmod, link, lstat, mkdir, mkdtemp, readdir, rm, symlink, utimes, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test, type TestContext } from 'node:test'
import type { CopyInstruction } from '../../dockerfile/instruction.ts'
import { parseDockerfile } from '../../dockerfile/parse-dockerfile.ts'
import { readInstruction } from '../../dockerfile/read-instruction.ts'
import { FileTrees } from '../../engine/files/file-trees.ts'
import { FakeMounts } from '../../kernel/fake-kernel.ts'
import type { BuildSession } from '../build-session.ts'
import { BUILDKIT, CLASSIC, type Dialect } from '../dialect.ts'
import type { Operation, PreparedStep, Scope } from '../interpreter/operation.ts'
import { BuildArguments } from '../../dockerfile/build-arguments.ts'
import { copyOperation } from './copy-operation.ts'
import { ownerOf } from './copy-owner.ts'

const FILES = ['a.txt', 'a.md', 'dir/z.md', 'dir/z.txt', 'dir/sub/y.md', 'dir/sub/y.txt', 'x/y/a.txt', 'x/w/a.txt']
const SUM = 'a'.repeat(64)

function operationOf(line: string, dialect: Dialect = BUILDKIT): Operation {
  const instruction = readInstruction(parseDockerfile(line).nodes[0] ?? assert.fail(), '\\') as CopyInstruction
  const stage = { config: { Env: [`SUM=${SUM}`, 'MD=*.md'] }, author: '', hasCmd: false }
  const args = new BuildArguments(new Map(), 'amd64', dialect)
  return copyOperation(instruction, { stage, args, escape: '\\', dialect } as unknown as Scope)
}

class Project {
  readonly mounts = new FakeMounts()
  readonly #root: string
  readonly from: string
  readonly to: string

  private constructor(root: string) {
    this.#root = root
    this.from = join(root, 'from')
    this.to = join(root, 'to')
  }

  static async make(t: TestContext): Promise<Project> {
    const project = new Project(await mkdtemp(join(tmpdir(), 'copy-')))
    t.after(() => rm(project.#root, { recursive: true }))
    for (const file of FILES) {
      await mkdir(dirname(join(project.from, file)), { recursive: true })
      await writeFile(join(project.from, file), file)
    }
    await chmod(join(project.from, 'x/y'), 0o700)
    await symlink('/dir', join(project.from, 'link'))
    await mkdir(project.to)
    await mkdir(join(project.#root, 'no-changes'))
    return project
  }

  async prepare(line: string, dialect?: Dialect): Promise<PreparedStep> {
    const nothing = async (): Promise<void> => undefined
    const snapshotter = {
      prepare: nothing,
      remove: nothing,
      borrow: async () => ({ root: this.to, [Symbol.asyncDispose]: nothing }),
      changesDirectory: () => join(this.#root, 'no-changes'),
    }
    const { mounts } = this
    const parts = { snapshotter, kernel: { mounts }, store: { layers: { trees: new FileTrees(mounts) } } }
    const session = { parts, request: {}, scratch: this.#root, next: () => 1, signal: new AbortController().signal }
    const files = { directories: [this.from], key: undefined }
    return operationOf(line, dialect).prepare(session as unknown as BuildSession, async () => files)
  }

  /** @returns what is in the image's /d afterwards */
  async run(line: string): Promise<string> {
    await using prepared = await this.prepare(line)
    await prepared.run({ layers: [], imageId: '' }, async () => undefined)
    const folder = join(this.to, 'd')
    const found = await readdir(folder, { recursive: true, withFileTypes: true }).catch(() => [])
    const paths = found.map(each => join(each.parentPath, each.name + (each.isDirectory() ? '/' : '')))
    return paths
      .map(path => path.slice(folder.length + 1))
      .sort()
      .join(' ')
  }

  async key(line: string): Promise<string> {
    await using prepared = await this.prepare(line)
    return JSON.stringify(prepared.facts)
  }

  async modes(...paths: readonly string[]): Promise<string> {
    const stats = await Promise.all(paths.map(path => lstat(join(this.to, path))))
    return stats.map(({ mode }) => (mode & 0o7777).toString(8)).join(' ')
  }
}

const COPIED: readonly (readonly [line: string, files: string])[] = [
  ['COPY --exclude=*.md dir /d/', 'sub/ sub/y.md sub/y.txt z.txt'],
  ['COPY --exclude=**/*.md dir /d/', 'sub/ sub/y.txt z.txt'],
  ['COPY --exclude=**.md dir /d/', 'sub/ sub/y.txt z.txt'],
  ['COPY --exclude=./sub/ dir /d/', 'z.md z.txt'],
  ['COPY --exclude=/sub --exclude=$MD dir /d/', 'sub/ sub/y.md sub/y.txt z.md z.txt'],
  ['COPY --exclude=sub --exclude=!sub/y.txt dir /d/', 'sub/ sub/y.txt z.md z.txt'],
  ['COPY --exclude=*.md a.* /d/', 'a.md a.txt'],
  ['COPY --exclude=*.md d* /d/', 'sub/ sub/y.md sub/y.txt z.txt'],
  ['COPY nothing* dir/nothing* /d/', ''],
  ['COPY ../../a.txt /d/', 'a.txt'],
  ['COPY link/*.md /d/', 'z.md'],
  ['COPY */z.* /d/', 'z.md z.txt'],
  ['COPY l*/z.* /d/', ''],
  ['COPY link/sub /d', 'y.md y.txt'],
  ['COPY a.md a.txt /d/f', 'f'],
  ['COPY <<one /d/\ntext\none', 'one'],
  ['COPY --parents a.txt x/y/a.txt /d/', 'a.txt x/ x/y/ x/y/a.txt'],
  ['COPY --parents ./dir/./sub /d/', 'sub/ sub/y.md sub/y.txt'],
  ['COPY --parents dir/sub/. /d/', 'dir/ dir/sub/ dir/sub/y.md dir/sub/y.txt'],
  ['COPY --parents x/*/a.txt /d/', 'x/ x/w/ x/w/a.txt x/y/ x/y/a.txt'],
  ['COPY --parents x/./*/a.txt /d/', 'w/ w/a.txt y/ y/a.txt'],
  ['COPY --parents **/*.md /d/', 'a.md dir/ dir/sub/ dir/sub/y.md dir/z.md'],
  ['COPY --parents --exclude=dir/z.* dir/**/*.md /d/', 'dir/ dir/sub/ dir/sub/y.md'],
  ['COPY --parents d*/./s* x/no* /d/', 'sub/ sub/y.md sub/y.txt'],
]
for (const [line, files] of COPIED)
  test(`${line.split('\n')[0] ?? ''} copies ${files === '' ? 'nothing' : files}`, async t => {
    assert.equal(await (await Project.make(t)).run(line), files)
  })

const REFUSED: readonly (readonly [line: string, message: RegExp, dialect?: Dialect])[] = [
  ['COPY no /d/', /^failed to compute cache key: .*: "\/no": not found$/],
  ['COPY no/*.jar /d/', /^lstat \/no: no such file or directory$/],
  ['COPY a[ /d/', /^syntax error in pattern$/],
  ['COPY --exclude=[ dir /d/', /^invalid excludepatterns/],
  ['COPY --parents x/no /d/', /"\/x\/no": not found$/],
  ['COPY --parents link/z.md /d/', /"\/link\/z.md": not found$/],
  ['COPY --parents --exclude=dir dir/z.md /d/', /"\/dir\/z.md": not found$/],
  ['COPY https://example.com/f /d/', /^source can't be a URL for COPY$/],
  ['COPY https://example.com/f.git /d/', /^source can't be a git ref for COPY$/],
  [`ADD --checksum=sha256:$SUM a.md /d/`, /^checksum requires HTTP\(S\) or Git sources$/],
  ['ADD --checksum=md5:1 https://example.com/f /d/', /^invalid checksum digest format/],
  ['ADD --keep-git-dir https://example.com/f.git?keep-git-dir=0 /d/', /^inconsistent keep-git-dir/],
  ['COPY link/no /d/', /^COPY failed: file not found in build context .*: stat link\/no: file does not/, CLASSIC],
  ['COPY dir/../../a.md /d/', /^COPY failed: forbidden path outside the build context/, CLASSIC],
  ['COPY no/* link/* /d/', /^COPY failed: no source files were specified$/, CLASSIC],
  ['COPY a.* /d', /more than one source file/, CLASSIC],
]
for (const [line, message, dialect] of REFUSED)
  test(`${line} is refused${dialect === undefined ? '' : ' by the classic builder'}`, async t => {
    await assert.rejects((await Project.make(t)).prepare(line, dialect), { code: 'copy-failed', message })
  })

test('a directory replaces no other kind of file, nor the reverse', async t => {
  const project = await Project.make(t)
  await mkdir(join(project.to, 'd/a.md'), { recursive: true })
  await symlink('a.md', join(project.to, 'd/sub'))
  await assert.rejects(project.run('COPY dir /d'), { message: 'cannot copy to non-directory: /d/sub' })
  await assert.rejects(project.run('COPY --parents dir/./sub/y.md /d'), /cannot copy to non-directory: \/d\/sub$/)
  await assert.rejects(project.run('COPY a.md /d'), { message: 'cannot replace to directory /d/a.md with file' })
  await project.run('COPY a.md /f')
  await assert.rejects(project.run('COPY dir /f'), { message: 'cannot copy to non-directory: /f' })
  await assert.rejects(project.run('COPY a.md /f/g'), { message: 'mkdir /f: not a directory' })
})

test('directories that a copy makes get an octal --chmod, and existing ones stay', async t => {
  const project = await Project.make(t)
  await project.run('COPY --chmod=4777 dir /d/e')
  assert.equal(await project.modes('d', 'd/e', 'd/e/sub', 'd/e/z.md'), '777 777 4777 4777')
  await project.run('COPY --chmod=a=rX,u+w x/y /d/f/')
  await project.run('COPY --parents x/y/a.txt /d')
  assert.equal(await project.modes('d', 'd/f', 'd/f/a.txt', 'd/x/y'), '777 755 644 700')
})

test('a copy keeps times, hard links and extended attributes', async t => {
  const project = await Project.make(t)
  const { from, to, mounts } = project
  await link(join(from, 'dir/z.md'), join(from, 'dir/zz'))
  mounts.setAttribute(join(from, 'dir/sub'), 'user.note', Buffer.from('n'))
  mounts.setAttribute(join(from, 'dir/sub'), 'security.selinux', Buffer.from('of this host'))
  for (const path of ['dir', 'dir/z.md']) await utimes(join(from, path), 1, 999.9996)
  await project.run('COPY dir /d')
  const [folder, first, second] = await Promise.all(['d', 'd/z.md', 'd/zz'].map(path => lstat(join(to, path))))
  assert.deepEqual([folder?.mtimeMs, first?.mtimeMs].map(Number).map(Math.floor), [999_999, 999_999])
  assert.equal(first?.ino, second?.ino)
  assert.deepEqual([...mounts.attributes(join(to, 'd/sub')).keys()], ['user.note'])
})

test('ADD unpacks an archive whatever its name, unless --unpack=false', async t => {
  const project = await Project.make(t)
  execFileSync('tar', ['-C', join(project.from, 'x'), '-czf', join(project.from, 'data'), 'y'])
  assert.equal(await project.run('ADD --chmod=777 --exclude=y data /d'), 'y/ y/a.txt')
  assert.equal(await project.modes('d', 'd/y'), '755 700')
  assert.equal(await project.run('ADD --unpack=false data /d'), 'data y/ y/a.txt')
})

test('the cache key covers all that a copy carries, but no times and no other files', async t => {
  const project = await Project.make(t)
  const path = (name: string): string => join(project.from, name)
  const line = 'COPY --parents dir/sub/* /d/'
  await writeFile(path('dir/sub/same'), 'dir/sub/y.md')
  const keys = [await project.key(line)]
  await utimes(path('dir/sub/y.md'), 1, 1)
  await writeFile(path('dir/z.md'), 'other')
  assert.equal(await project.key(line), keys[0])
  for (const change of [
    () => rm(path('dir/sub/same')).then(() => link(path('dir/sub/y.md'), path('dir/sub/same'))),
    () => writeFile(path('dir/sub/y.txt'), 'other'),
    () => chmod(path('dir/sub/y.txt'), 0o600),
    () => chmod(path('dir'), 0o711),
    async () => project.mounts.setAttribute(path('dir/sub/y.txt'), 'security.capability', Buffer.from('1')),
    async () => project.mounts.setAttribute(path('dir/sub'), 'user.note', Buffer.from('1')),
    () => symlink('one', path('dir/sub/link')),
    () => rm(path('dir/sub/link')).then(() => symlink('two', path('dir/sub/link'))),
  ]) {
    await change()
    keys.push(await project.key(line))
  }
  for (const flag of ['', '--chown=1', '--chmod=700', '--link', '--exclude=no', '--unpack=false'])
    keys.push(await project.key(`ADD ${flag} dir /d/`))
  assert.equal(new Set(keys).size, keys.length)
})

test('a copy is linked unless it has --chmod or names of owners', async t => {
  const project = await Project.make(t)
  const flags = ['', '--chown=1:root', '--chown=app', '--chown=1:app', '--chmod=755']
  const steps = await Promise.all(flags.map(flag => project.prepare(`COPY --link ${flag} a.md /`)))
  assert.deepEqual(
    steps.map(({ isLinked }) => isLinked),
    [true, true, false, false, false],
  )
})

test('only paths are asked of the client, and the key of a fixed address needs no server', async t => {
  const line = 'ADD --chown=$NO a.md https://example.invalid/f git@example.invalid:r.git /d/'
  assert.deepEqual(operationOf(line).inputs, [{ from: undefined, paths: ['a.md'] }])
  assert.equal(operationOf(line).history, `${line.replace(' --chown=$NO', '')} # buildkit`)
  const project = await Project.make(t)
  const key = (url: string): Promise<string> => project.key(`ADD --checksum=sha256:\${SUM} ${url} /d/`)
  assert.equal(await key('http://example.invalid/1/f?token'), await key('http://example.invalid/2/f/'))
  assert.notEqual(await key('http://example.invalid/f'), await key('http://example.invalid/g'))
  await project.key(`ADD http://example.invalid/r.git#${'1'.repeat(40)} /d/`)
})

test('--chown reads names in the image, and an unknown one is no error', async t => {
  const { to } = await Project.make(t)
  await mkdir(join(to, 'etc'))
  await writeFile(join(to, 'etc/passwd'), 'app:x:7:8::/:\n')
  await writeFile(join(to, 'etc/group'), 'app:x:9:\n')
  const owners = ['app', 'app:app', '7', 'app:no', '5:', 'no', ':app'].map(text => ownerOf(text, to, BUILDKIT))
  assert.equal(owners.map(({ uid, gid }) => `${uid}:${gid}`).join(' '), '7:8 7:9 7:7 7:8 5:5 0:0 0:9')
  assert.deepEqual(ownerOf('app', to, CLASSIC), { uid: 7, gid: 9 })
  assert.throws(() => ownerOf('no', to, CLASSIC), { code: 'unknown-owner' })
})
