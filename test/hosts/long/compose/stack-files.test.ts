/**
 * Stack files in great number: the loader never breaks, takes no file with a known fault, and reads what the stock CLI
 * takes as that does. STACK_SEED repeats a run.
 */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { messageOf, ShoalError } from '../../../../src/base/errors.ts'
import { loadStack, type LoadOptions } from '../../../../src/compose/load/load-stack.ts'
import type { StackModel } from '../../../../src/compose/model.ts'
import { SeededRandom } from '../../../../src/platform/clock/seeded-random.ts'
import {
  EDGE_ENVIRONMENT,
  REFUSED_FILES,
  TAKEN_FILES,
  UNDEPLOYABLE_FILES,
} from '../../../contracts/stack-files/edge-cases.ts'
import { SAMPLE_ENVIRONMENT, StackMaker } from '../../../contracts/stack-files/stack-maker.ts'
import { CURRENT_DOCKER, unpackCurrentDocker } from '../../../support/current-docker.ts'

const SEED = Number(process.env['STACK_SEED'] ?? 4711)
const FILES = Number(process.env['STACK_FILES'] ?? 20_000)
const COMPARED = Number(process.env['STACK_COMPARED'] ?? 300)
const AT_ONCE = 4
const ENVIRONMENT = { ...SAMPLE_ENVIRONMENT, ...EDGE_ENVIRONMENT }
/** What `docker stack config` prints all the same, and `docker stack deploy` refuses. */
const REFUSED_LATER = /there is no (network|volume|secret|config) "|\.(mode|cpus|shm_size|restart): /

let folder = ''
before(async () => {
  await unpackCurrentDocker()
  folder = mkdtempSync(join(tmpdir(), 'shoal-stack-files-'))
})
after(() => {
  rmSync(folder, { recursive: true })
})

type Loaded = StackModel | ShoalError
async function load(text: string, options: Partial<LoadOptions> = {}): Promise<Loaded> {
  const given = { files: ['-'], stdin: Buffer.from(text), folder, environment: ENVIRONMENT, ...options }
  try {
    return await loadStack(given)
  } catch (error) {
    if (error instanceof ShoalError) return error
    throw new Error(`${messageOf(error)}\n${text}`, { cause: error })
  }
}

test('the loader takes valid random stack files and refuses faulty ones with a reason, 20,000 times', async () => {
  const maker = new StackMaker(new SeededRandom(SEED))
  for (let index = 0; index < FILES; index++) {
    const { text, kind, fault } = maker.make()
    const loaded = await load(text)
    const about = `seed ${SEED}, file ${index}, ${kind} ${fault}:\n${text}`
    if (kind === 'valid') assert.ok(!(loaded instanceof ShoalError), `${messageOf(loaded)}\n${about}`)
    if (kind === 'faulty') assert.ok(loaded instanceof ShoalError, about)
  }
})

test('the loader reads stack files as the stock CLI does', async () => {
  let compared = 0
  const maker = new StackMaker(new SeededRandom(SEED + 1))
  const stacks = Array.from({ length: COMPARED }, () => maker.make())
  const compareNext = async (): Promise<void> => {
    for (let stack = stacks.pop(); stack !== undefined; stack = stacks.pop()) {
      const { text, kind } = stack
      const canonical = await stockConfig(text)
      if (canonical === undefined) continue
      const own = await load(text)
      if (own instanceof ShoalError) {
        assert.ok(kind === 'faulty' || REFUSED_LATER.test(own.message), `refused here: ${own.message}\n${text}`)
        continue
      }
      compared++
      const stock = await load(canonical, { keepsVariables: true })
      assert.ok(!(stock instanceof ShoalError), `${messageOf(stock)}\n${canonical}`)
      assert.deepEqual(contentOf(own), contentOf(stock), text)
    }
  }
  await Promise.all(Array.from({ length: AT_ONCE }, compareNext))
  assert.ok(compared > COMPARED / 5, `only ${compared} files were compared`)
})

for (const text of TAKEN_FILES)
  test(`the loader agrees with the stock CLI on ${JSON.stringify(text)}`, async () => {
    const canonical = await stockConfig(text)
    assert.ok(canonical !== undefined, 'the stock CLI refuses it')
    const [own, stock] = [await load(text), await load(canonical, { keepsVariables: true })]
    assert.ok(!(own instanceof ShoalError), messageOf(own))
    assert.ok(!(stock instanceof ShoalError), messageOf(stock))
    assert.deepEqual(contentOf(own), contentOf(stock))
  })

test('the loader refuses the slips that the stock CLI refuses', async () => {
  for (const text of REFUSED_FILES) assert.equal(await stockConfig(text), undefined, text)
  for (const text of [...REFUSED_FILES, ...UNDEPLOYABLE_FILES])
    assert.ok((await load(text)) instanceof ShoalError, text)
})

function contentOf({ services, networks, volumes, secrets, configs }: StackModel): unknown {
  return withoutEmpty({ services, networks, volumes, secrets, configs })
}
/** The stock CLI leaves out what is empty, off or 0, addresses of ports and relative paths, and sorts hosts. */
function withoutEmpty(value: unknown): unknown {
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map(withoutEmpty)
  if (typeof value !== 'object' || value === null)
    return value === false || value === 0 || value === '' ? undefined : value
  const known = Object.entries(value).filter(([key]) => key !== 'host_ip' && key !== 'relative')
  const members = known.map(([key, member]) => [
    key,
    key === 'extra_hosts' ? (member as readonly string[]).toSorted() : withoutEmpty(member),
  ])
  const left = members.filter(([, member]) => member !== undefined)
  return left.length === 0 ? undefined : Object.fromEntries(left)
}

/** What `docker stack config` prints; undefined when it refuses the file. */
async function stockConfig(text: string): Promise<string | undefined> {
  const child = spawn(CURRENT_DOCKER.docker, ['stack', 'config', '-c', '-'], {
    cwd: folder,
    env: { PATH: process.env['PATH'], ...ENVIRONMENT },
    stdio: ['pipe', 'pipe', 'ignore'],
  })
  const chunks: Buffer[] = []
  child.stdout.on('data', (chunk: Buffer) => chunks.push(chunk))
  child.stdin.on('error', () => undefined)
  child.stdin.end(text)
  const status = await new Promise(resolve => child.once('close', resolve))
  return status === 0 ? Buffer.concat(chunks).toString('utf8') : undefined
}
