/** How a client's folder reaches a build by today's docker. What is expected was seen with dockerd 28. */
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { BuildxUser } from '../../../support/current-clients.ts'
import { CURRENT_DOCKER, unpackCurrentDocker } from '../../../support/current-docker.ts'
import { Lab, run } from '../../../support/lab.ts'
import { canRunContainers } from '../../end-to-end/engine-fixture.ts'

await unpackCurrentDocker()
const skip = canRunContainers() ? false : 'needs root and a runtime'
/** With its list in memory, the daemon grew by 2 KiB for each file. */
const MANY_FILES = 40_000
const GROWTH_MIB_MAX = 55
const SCRIPT_LIMIT_MS = 300_000
const LIST = `find . -mindepth 1 | sort | xargs stat -c '%N %a %h %F %y'`
let lab: Lab
let user: BuildxUser

before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoaltransfers', 1)
  user = new BuildxUser(lab)
})
after(async () => {
  if (skip === false) await lab[Symbol.asyncDispose]()
})

/** @returns what the script and its steps have printed */
async function sh(script: string): Promise<readonly string[]> {
  const env = { ...user.env, PATH: CURRENT_DOCKER.path }
  const argv = ['-c', `cd '${user.folder}' || exit; ${script}`]
  const { status, stdout, stderr } = await run('sh', argv, { env, timeoutMs: SCRIPT_LIMIT_MS })
  assert.equal(status, 0, stderr)
  const ofSteps = [...stderr.matchAll(/^#\d+ \d+\.\d+ (.*)$/gm)].map(([, line = '']) => line)
  return [...ofSteps, ...stdout.split('\n').filter(line => line !== '')]
}

function writeMany(folder: string, count: number): void {
  for (let at = 0; at < count; at++) {
    const directory = join(user.folder, folder, `d${Math.floor(at / 100)}`)
    if (at % 100 === 0) mkdirSync(directory, { recursive: true })
    writeFileSync(join(directory, `f${at % 100}`), `${at}`)
  }
}

function memoryMib(field: 'VmRSS' | 'VmHWM'): number {
  const status = readFileSync(`/proc/${lab.pid(1, 'daemon')}/status`, 'utf8')
  return Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)?.[1]) / 1024
}

test('the memory of the daemon does not grow with the context', { skip }, async t => {
  writeMany('many', MANY_FILES)
  user.write({ 'many/Dockerfile': ['FROM scratch', 'COPY . /'] })
  const beforeMib = memoryMib('VmRSS')
  await sh('docker build many')
  await sh('docker build many')
  await sh('DOCKER_BUILDKIT=0 docker build many')
  const growthMib = memoryMib('VmHWM') - beforeMib
  t.diagnostic(`it grew by ${growthMib} MiB`)
  assert.ok(growthMib < GROWTH_MIB_MAX, `it grew by ${growthMib} MiB`)
})

test('a step sees the folder as the client has it, after each kind of change', { skip }, async () => {
  user.write({ 'kinds/Dockerfile': ['FROM busybox', 'USER 7', `RUN --mount=target=/m cd /m && ${LIST}`] })
  for (const change of [
    'mkdir -p d/e && echo 1 >d/e/f && ln d/e/f g && ln -s d link && mkfifo pipe && : >empty && chmod 4755 g',
    'echo 22 >d/e/f && rm empty && mkdir empty && touch -d "1960-01-02 03:04:05.25" empty',
    'rm -r d link && ln -s /etc d && mkdir link && echo 3 >link/passwd',
    'rm d && mkdir -p d/e && ln link/passwd d/e/f && rmdir empty',
  ]) {
    const expected = await sh(
      `cd kinds && ${change} && export TZ=UTC && ${LIST.replaceAll(/\b(?=find|sort|stat)/g, 'busybox ')}`,
    )
    assert.deepEqual(await sh('docker build kinds'), expected, change)
  }
})

test('linked definitions are followed, and a long .dockerignore is taken', { skip }, async () => {
  user.write({
    'linked/docker/file': ['FROM busybox', 'COPY . /c', 'RUN ls /c'],
    'linked/.gitignore': [...Array.from({ length: 4_000 }, (_, at) => `some/long/path/${at}`), 'private', 'Dock*'],
    'linked/own': ['*', '!private'],
    'linked/private': '',
  })
  const build = 'docker build linked'
  await sh('cd linked && ln -s docker/file Dockerfile && ln -s .gitignore .dockerignore')
  assert.deepEqual(await sh(build), ['docker', 'own'])
  assert.deepEqual(await sh(`ln -s own linked/Dockerfile.dockerignore && ${build}`), ['private'])
})

test('an archive is used as it is, with its owners and without its .dockerignore', { skip }, async () => {
  user.write({ 'tar/Dockerfile': ['FROM busybox', 'COPY * /c/', `RUN stat -c '%n %u' /c/*`], 'tar/.dockerignore': '*' })
  assert.deepEqual(await sh('tar c -C tar --owner=7 . | docker build -'), ['/c/Dockerfile 7'])
})

test('builds that select different files of a folder see only theirs, also at once', { skip }, async () => {
  writeMany('shared/large', 5_000)
  const counting = (paths: string): readonly string[] => [
    'FROM busybox',
    `COPY --parents ${paths} /c/`,
    'RUN find /c -type f | wc -l && find /c -type f -links 2 | wc -l',
  ]
  user.write({ 'shared/one': counting('large'), 'shared/two': counting('large/d*/f1 two') })
  const [one, two] = ['docker build -f shared/one shared', 'docker build -f shared/two shared']
  assert.deepEqual(await sh(`${one} && ${two} && ${one} && ${two}`), ['5000', '0', '51', '0'])
  // Between two shards.
  await sh('cd shared/large && ln d1/f2 d2/link && rm d3/f1')
  assert.deepEqual(await sh(`${one} 2>log & ${two} && wait $! && cat log >&2`), ['50', '0', '5000', '2'])
})
