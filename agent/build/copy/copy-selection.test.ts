/** What COPY selects with --exclude and --parents, on real files. */
import assert from 'node:assert/strict'
import { chmod, lstat, mkdir, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test, type TestContext } from 'node:test'
import type { CopyInstruction } from '../../dockerfile/instruction.ts'
import { parseDockerfile } from '../../dockerfile/parse-dockerfile.ts'
import { readInstruction } from '../../dockerfile/read-instruction.ts'
import { findSources } from './copy-sources.ts'
import { copyTree } from './copy-tree.ts'

const FILES = ['a.txt', 'a.md', 'dir/z.md', 'dir/z.txt', 'dir/sub/y.md', 'dir/sub/y.txt', 'x/y/a.txt', 'x/w/a.txt']

async function project(t: TestContext): Promise<string> {
  const root = await mkdtemp(join(tmpdir(), 'copy-'))
  t.after(() => rm(root, { recursive: true }))
  for (const file of FILES) {
    await mkdir(dirname(join(root, 'from', file)), { recursive: true })
    await writeFile(join(root, 'from', file), file)
  }
  await chmod(join(root, 'from/x/y'), 0o700)
  await symlink('dir', join(root, 'from/link'))
  return root
}

/** Copies as the instruction says, into a new directory. */
async function copyInto(t: TestContext, line: string): Promise<string> {
  const root = await project(t)
  const [node] = parseDockerfile(line).nodes
  assert.ok(node !== undefined)
  const instruction = readInstruction(node, '\\') as CopyInstruction
  const sources = await findSources({
    instruction,
    sources: instruction.sources,
    documents: [],
    root: join(root, 'from'),
    scratch: root,
    isBuildkit: true,
    remote: {
      processes: { run: () => Promise.reject(new Error('no process')) },
      signal: t.signal,
      openAgent: undefined,
    },
  })
  const target = join(root, 'to')
  await mkdir(target)
  const mounts = { attribute: () => undefined, setAttribute: () => undefined, makeNode: () => undefined }
  for (const { path, name, filter } of sources)
    await copyTree(path, (await lstat(path)).isDirectory() ? target : join(target, name), {
      mounts,
      owner: undefined,
      mode: undefined,
      filter,
    })
  return target
}

async function copied(t: TestContext, line: string): Promise<readonly string[]> {
  const target = await copyInto(t, line)
  const found = await readdir(target, { recursive: true, withFileTypes: true })
  const paths = found.map(each => join(each.parentPath, each.name + (each.isDirectory() ? '/' : '')))
  return paths.map(path => path.slice(target.length + 1)).sort()
}

const CASES: readonly (readonly [line: string, files: string])[] = [
  ['COPY --exclude=*.md dir /d/', 'sub/ sub/y.md sub/y.txt z.txt'],
  ['COPY --exclude=**/*.md dir /d/', 'sub/ sub/y.txt z.txt'],
  ['COPY --exclude=sub dir /d/', 'z.md z.txt'],
  ['COPY --exclude=sub --exclude=!sub/y.txt dir /d/', 'sub/ sub/y.txt z.md z.txt'],
  ['COPY --exclude=*.md a.* /d/', 'a.txt'],
  ['COPY --exclude=*.md d* /d/', 'sub/ sub/y.md sub/y.txt z.txt'],
  ['COPY nothing* /d/', ''],
  ['COPY ../../a.txt /d/', 'a.txt'],
  ['COPY --parents a.txt x/y/a.txt /d/', 'a.txt x/ x/y/ x/y/a.txt'],
  ['COPY --parents ./dir/./sub /d/', 'sub/ sub/y.md sub/y.txt'],
  ['COPY --parents dir/sub/. /d/', 'dir/ dir/sub/ dir/sub/y.md dir/sub/y.txt'],
  ['COPY --parents x/*/a.txt /d/', 'x/ x/w/ x/w/a.txt x/y/ x/y/a.txt'],
  ['COPY --parents x/./*/a.txt /d/', 'w/ w/a.txt y/ y/a.txt'],
  ['COPY --parents **/*.md /d/', 'a.md dir/ dir/sub/ dir/sub/y.md dir/z.md'],
  ['COPY --parents --exclude=dir/z.* dir/**/*.md /d/', 'dir/ dir/sub/ dir/sub/y.md'],
  ['COPY --parents d*/./s* x/no* /d/', 'sub/ sub/y.md sub/y.txt'],
]
for (const [line, files] of CASES)
  test(`${line} copies ${files === '' ? 'nothing' : files}`, async t => {
    assert.equal((await copied(t, line)).join(' '), files)
  })

test('COPY --parents keeps the permissions of the directories above a file', async t => {
  const target = await copyInto(t, 'COPY --parents x/y/a.txt /d/')
  assert.equal((await lstat(join(target, 'x/y'))).mode & 0o777, 0o700)
})

test('COPY --parents refuses a path that does not exist', async t => {
  await assert.rejects(copied(t, 'COPY --parents x/no /d/'), /stat x\/no: file does not exist/)
})
