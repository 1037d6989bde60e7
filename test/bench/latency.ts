/**
 * `npm run bench -- latency [MS [ROUNDS]]`: daily commands over a link with that round-trip time. Prints their round
 * trips on a plain socket, their times over SSH beside the docker CLI's, and the command line's start.
 */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { join } from 'node:path'
import { Duplex } from 'node:stream'
import { LabProject, SLEEPER } from '../support/lab-project.ts'
import { Lab, run } from '../support/lab.ts'

const [roundTripMs = 100, rounds = 3] = process.argv.slice(2).map(Number)
const START_ROUNDS = 20
/** Commands that the docker CLI has too. */
const SHARED = [
  'ps',
  'node ls',
  'node ps',
  'service ls',
  'service ps shop_db',
  'service logs shop_web',
  'stack ls',
  'stack ps shop',
]
const OWN = ['status', 'compose ps', 'compose logs', 'compose exec -T db true', 'up']

/** Joins a client to a server, with half the round-trip time in each direction. */
function relay(client: Socket, server: Duplex): void {
  for (const [from, to] of [
    [client, server],
    [server, client],
  ] as const) {
    from.on('data', (chunk: Buffer) => setTimeout(() => to.write(chunk), roundTripMs / 2))
    for (const event of ['end', 'error']) from.on(event, () => setTimeout(() => to.end(), roundTripMs / 2))
  }
}

/** Serves delayed SSH logins on loopback, and puts an `ssh` that has their key into the folder. @returns the port */
async function serveSsh(folder: string): Promise<number> {
  const key = join(folder, 'key')
  for (const each of [folder, '/run/sshd']) mkdirSync(each, { recursive: true })
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
  const trust = `-o StrictHostKeyChecking=accept-new -o UserKnownHostsFile=${folder}/known`
  writeFileSync(join(folder, 'ssh'), `#!/bin/sh\nexec /usr/bin/ssh -F none -i ${key} ${trust} "$@"\n`, { mode: 0o755 })
  const settings = [
    `AuthorizedKeysFile ${key}.pub`,
    'AuthenticationMethods publickey',
    'StrictModes no',
    // Another home keeps root's shell profile out of the times.
    `SetEnv HOME=${folder} PATH=${process.env['PATH']}`,
  ]
  const args = ['-i', '-f', '/dev/null', '-h', key, ...settings.flatMap(each => ['-o', each])]
  const server = createServer({ noDelay: true }, client => {
    const { stdin, stdout } = spawn('/usr/sbin/sshd', args, { stdio: ['pipe', 'pipe', 'ignore'] })
    relay(client, Duplex.from({ writable: stdin, readable: stdout }))
  })
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  return (server.address() as AddressInfo).port
}

/** The shortest time of each piece of work. They take turns, so that other load affects them alike. */
async function bestMs(count: number, works: readonly (() => Promise<unknown>)[]): Promise<readonly number[]> {
  const best: number[] = []
  for (let round = 0; round < count; round++)
    for (const [at, work] of works.entries()) {
      const beganMs = performance.now()
      await work()
      best[at] = Math.min(best[at] ?? Infinity, Math.round(performance.now() - beganMs))
    }
  return best
}

// With this variable, every start of Node.js reads all root certificates.
delete process.env['NODE_EXTRA_CA_CERTS']
await using lab = await Lab.up('shoallatency', 1)
await lab.form(1, 1)
const [shoal, docker] = [new LabProject(lab, 'shop'), new LabProject(lab, 'shop')]
docker.program = 'docker'
const built = { build: '.', init: true, command: ['sh', '-c', 'echo started; exec sleep 900'] }
shoal.save({ services: { web: built, worker: built, db: SLEEPER, cache: SLEEPER, mail: SLEEPER, proxy: SLEEPER } })
shoal.save('FROM busybox\nCOPY . /app\n', 'Dockerfile')
await shoal.run('up')

const [socket, sshFolder] = [join(lab.folder, 'far.sock'), join(lab.folder, 'ssh')]
const server = createServer({ allowHalfOpen: true }, client =>
  relay(client, connect({ path: lab.socket(1), allowHalfOpen: true })),
)
await once(server.listen(socket).unref(), 'listening')
const overSsh = {
  DOCKER_HOST: `ssh://127.0.0.1:${await serveSsh(sshFolder)}${lab.socket(1)}`,
  PATH: `${sshFolder}:${process.env['PATH']}`,
}
console.log('| command | near, ms | round trips | SSH, ms | docker over SSH, ms |\n|---|---|---|---|---|')
for (const words of [...SHARED, ...OWN]) {
  const [near = 0, far = 0, ssh, peer = ''] = await bestMs(rounds, [
    () => shoal.run(words),
    () => shoal.run(words, 0, { DOCKER_HOST: `unix://${socket}` }),
    () => shoal.run(words, 0, overSsh),
    ...(SHARED.includes(words) ? [() => docker.run(words, 0, overSsh)] : []),
  ])
  console.log(`| ${words} | ${near} | ${((far - near) / roundTripMs).toFixed(1)} | ${ssh} | ${peer} |`)
}
const [bare, start] = await bestMs(START_ROUNDS, [
  () => run('node', ['-e', '0']),
  () => run(shoal.program, ['--version']),
])
console.log(`\nshoal --version takes ${start} ms, and bare Node.js ${bare} ms`)
