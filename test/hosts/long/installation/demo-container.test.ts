/**
 * The container of `npm run start:docker` on a real dockerd. The lab reaches no registry, so this machine's /usr and
 * this checkout stand in for the image that the Dockerfile builds.
 */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { CURRENT_DOCKER } from '../../../support/current-docker.ts'
import { CURL, run } from '../../../support/lab.ts'
import { Peer } from '../../../support/peer.ts'
import { eventually } from '../../../support/until.ts'
import { succeeded } from '../../machines/machines.ts'

const START_MS = 300_000
const DOCKER = `#!/bin/sh
case $1 in
  build) exit ;;
  run) shift
    set -- run -v /usr:/usr:ro -v /etc/alternatives:/etc/alternatives:ro -v '${process.cwd()}:/opt/shoal:ro' \\
    -v '${process.execPath}:/opt/bin/node:ro' -e PATH=/opt/bin:/usr/bin -w /opt/shoal "$@" bash deploy/demo/run.sh ;;
esac
exec ${CURRENT_DOCKER.docker} "$@"
`

test('the demo runs in a container, publishes its dashboard, and its printed commands work', async () => {
  await using peer = await Peer.up('shoaldemo')
  const env = {
    DOCKER_HOST: `unix://${peer.socket()}`,
    PATH: `${peer.folder}:${CURRENT_DOCKER.path}`,
    SUDO_USER: '',
    DASHBOARD_PORT: '7500',
  }
  const sh = async (line: string): Promise<string> =>
    succeeded(run('bash', ['-ec', line], { env, timeoutMs: START_MS }))
  writeFileSync(join(peer.folder, 'docker'), DOCKER, { mode: 0o755 })
  await sh(`mkdir -p ${peer.folder}/root/{run,tmp,var,usr/lib,etc,sbin}; cd ${peer.folder}/root
    cp -P /bin /lib* .; cp /etc/{passwd,group,protocols} etc; ln -s /run var/run
    tar -c . | docker import - shoal-demo`)
  const demo = spawn('node', ['deploy/demo/start.cjs'], { env: { ...process.env, ...env }, detached: true })
  const ended = once(demo, 'exit')
  let said = ''
  for (const stream of [demo.stdout, demo.stderr]) stream.on('data', (chunk: Buffer) => (said += chunk.toString()))
  await eventually('the demo', START_MS, async () => said.includes('Ctrl-C') || demo.exitCode !== null || undefined)
  assert.match(said, /http:\/\/127\.0\.0\.1:7500\/#\S+/)
  const page = await eventually('the dashboard', START_MS, async () =>
    succeeded(peer.lab('exec', '1', ...CURL, 'http://127.0.0.1:7500/')),
  )
  assert.match(page, /<title>Shoal/)
  assert.notEqual((await peer.lab('client', ...CURL, 'http://10.99.0.1:7500/')).status, 0)
  assert.match(await sh(said.match(/^ {2}docker exec .*/gm)?.join('\n') ?? ''), /^welcome from/m)
  const startAgain = 'docker exec shoal-demo bash deploy/bin/start.sh'
  assert.match(await sh(startAgain), /^The cluster is running already/m, 'a second start finds the demo')
  await sh('docker exec shoal-demo deploy/lab/lab.sh kill 2')
  const damaged = await sh(`${startAgain} 2>&1 || echo failed`)
  assert.match(damaged, /host h2 does not answer.* start 2\n[^]*failed$/)
  assert.doesNotMatch(damaged, /running already/)
  process.kill(-Number(demo.pid), 'SIGINT')
  await ended
  await eventually(
    'its removal',
    START_MS,
    async () => (await sh('docker ps -aq; docker volume ls -q')) === '' || undefined,
  )
})

test('the demo is not called gone while one of its cgroups is left', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-stop-'))
  const env = { LAB: 'shoalstop', LAB_DIR: folder }
  const stop = async (before: string) => run('bash', ['-ec', `${before}; bash deploy/bin/stop.sh`], { env })
  // rmdir fails as it does for a cgroup whose process hangs in the kernel.
  writeFileSync(join(folder, 'rmdir'), '#!/bin/sh\nexit 1\n', { mode: 0o755 })
  const cgroup = 'root=/sys/fs/cgroup; [ ! -d $root/pids ] || root=$root/pids; mkdir -p $root/shoalstop-lab'
  const stuck = await stop(`${cgroup}; PATH=${folder}:$PATH`)
  assert.match((await stop('true')).stdout, /^The cluster is gone/)
  rmSync(folder, { recursive: true })
  assert.deepEqual([stuck.status, stuck.stdout], [1, ''])
  assert.match(stuck.stderr, /cgroups are left[^]*shoalstop-lab/)
})

test('the demo refuses to start on another computer', async () => {
  const { status, stderr } = await run('node', ['deploy/demo/start.cjs'], {
    env: { DOCKER_HOST: 'ssh://root@127.0.0.2' },
  })
  assert.equal(status, 1)
  assert.match(stderr, /not at this computer/)
})
