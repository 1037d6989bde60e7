/** A real dockerd and Shoal on one host, as on machines where Shoal is tried out. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { run, type Output } from '../../../support/lab.ts'
import { Peer } from '../../../support/peer.ts'
import { eventually } from '../../../support/until.ts'

let peer: Peer
before(async () => {
  peer = await Peer.up('shoalbeside')
})
after(async () => {
  await dispose(peer)
})

const shoal = async (...args: readonly string[]): Promise<Output> =>
  run('docker', args, {
    env: { DOCKER_HOST: `unix://${join(peer.folder, 'h1', 'shoal.sock')}`, DOCKER_CLI_HINTS: 'false' },
  })
const dockerd = async (...args: readonly string[]): Promise<Output> => peer.docker(args)
const ENGINES = [
  ['dockerd', dockerd, 8081],
  ['shoal', shoal, 8082],
] as const

async function must(work: Promise<Output>): Promise<string> {
  const { status, stdout, stderr } = await work
  assert.equal(status, 0, stderr)
  return stdout.trim()
}

/**
 * The container of each is reached by its port, reaches the outside, and not the other's container but by the port of
 * the host.
 */
async function bothWork(when: string): Promise<void> {
  for (const [name, engine, port] of ENGINES) {
    await eventually(`${name}'s container serves ${when}`, 30_000, async () =>
      (await peer.lab('client', 'curl', '-sS', '--max-time', '3', `http://10.99.0.1:${port}`)).stdout.trim() === name
        ? true
        : undefined,
    )
    await must(engine('exec', 'web', 'ping', '-c1', '-W5', '10.99.0.254'))
    const [other, otherEngine, otherPort] = ENGINES.find(each => each[0] !== name) ?? ENGINES[0]
    const address = await must(otherEngine('inspect', '-f', '{{.NetworkSettings.IPAddress}}', 'web'))
    const isReached = (await engine('exec', 'web', 'ping', '-c1', '-W1', address)).status === 0
    assert.equal(isReached, false, `${name}'s container reaches ${other}'s ${when}`)
    assert.equal(
      await must(
        engine(
          'exec',
          'web',
          'sh',
          '-c',
          `printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 5 10.99.0.1 ${otherPort} | tail -n 1`,
        ),
      ),
      other,
    )
  }
}

test("dockerd and Shoal on one host leave each other's containers alone, whichever starts first or again", async () => {
  await must(peer.lab('start', '1'))
  await must(shoal('import', '-c', 'CMD ["sh"]', join(peer.folder, 'busybox.tar'), 'busybox:latest'))
  for (const [name, engine, port] of ENGINES) {
    await must(
      engine(
        'run',
        '-d',
        '--restart',
        'always',
        '--name',
        'web',
        '--hostname',
        name,
        '-p',
        `${port}:80`,
        'busybox',
        'sh',
        '-c',
        'hostname > /www/index.html; exec httpd -f -p 80 -h /www',
      ),
    )
  }
  await bothWork('when dockerd was first')
  await peer.lab('stop', '1')
  await must(peer.lab('start', '1'))
  await bothWork('after Shoal started anew')
  await peer.stop()
  await peer.start()
  await bothWork('after dockerd started anew')
  await peer.stop()
  await must(peer.lab('reboot', '1'))
  await must(peer.lab('start', '1'))
  await peer.start()
  await bothWork('when Shoal was first')
})
