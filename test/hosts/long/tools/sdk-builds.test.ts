/** POST /build?version=2, by which SDKs and Docker 20.10's command line ask for BuildKit. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { request, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import Docker from 'dockerode'
import { decode } from '../../../../src/api/codec/codec.ts'
import { OLD_DOCKER } from '../../../support/current-docker.ts'
import { DebianRegistry } from '../../../support/debian-registry.ts'
import { Lab, run } from '../../../support/lab.ts'
import { tarOf } from '../../../support/tar-of.ts'
import { eventually } from '../../../support/until.ts'
import { testOnBoth, WAIT_MS, type ToolHost } from './tool-host.ts'

/** The classic builder of dockerd knows neither mounts nor here-documents. */
const DOCKERFILE = `FROM busybox AS first
ARG WORD TARGETOS
COPY data /data
RUN --mount=type=cache,target=/cache --mount=type=secret,id=token <<END
echo $WORD $TARGETOS $(cat /data /run/secrets/token 2>/dev/null) | tee /note
END
`
const PRIVATE = '127.0.0.1:5000'
const USER = { username: 'user', password: 'secret', serveraddress: PRIVATE }

interface Message {
  readonly id?: string
  readonly aux?: string | { readonly ID: string }
  readonly stream?: string
  readonly error?: string
  readonly message?: string
}

async function messagesOf(input: NodeJS.ReadableStream): Promise<readonly Message[]> {
  const messages: Message[] = []
  for await (const line of createInterface({ input })) if (line !== '') messages.push(JSON.parse(line) as Message)
  return messages
}

/** What the steps have printed. */
function logOf(messages: readonly Message[]): string {
  const traces = messages.filter(({ id }) => id === 'moby.buildkit.trace')
  const logs = traces.flatMap(({ aux }) => decode('BuildStatus', Buffer.from(aux as string, 'base64')).logs)
  return Buffer.concat(logs.map(({ data }) => data)).toString()
}

async function post(host: ToolHost, path: string, body?: Buffer, headers = {}): Promise<IncomingMessage> {
  const call = request({ socketPath: host.lab.socket(1), method: 'POST', path, headers, agent: false }).end(body)
  return ((await once(call, 'response')) as [IncomingMessage])[0]
}

/** Starts a build without a session. */
async function start(host: ToolHost, text: string, query = {}, headers = {}): Promise<IncomingMessage> {
  const archive = await tarOf(Object.entries({ Dockerfile: text, data: 'sent' }))
  return post(host, `/build?version=2&${new URLSearchParams(query).toString()}`, archive, headers)
}
const build = async (...args: Parameters<typeof start>): Promise<readonly Message[]> => messagesOf(await start(...args))
const noteOf = async (host: ToolHost, image: string): Promise<string> =>
  host.ok('docker', 'run', '--rm', image, 'cat', '/note')
const inspect = async (host: ToolHost, image: string, field: string): Promise<string> =>
  host.ok('docker', 'inspect', '-f', `{{${field}}}`, image)

const CASES: Readonly<Record<string, (host: ToolHost) => Promise<void>>> = {
  'dockerode gets the traces and the id of its image': async host => {
    const docker = new Docker({ socketPath: host.lab.socket(1) })
    const context = { context: host.folder, src: ['Dockerfile', 'data'] }
    const options = { version: '2', t: 'ode', buildargs: { WORD: 'gull' } } as const
    const messages = await messagesOf(await docker.buildImage(context, options))
    assert.equal(logOf(messages), 'gull linux kept\n', JSON.stringify(messages.at(-1)))
    assert.deepEqual(
      messages.filter(({ id }) => id !== 'moby.buildkit.trace'),
      [{ id: 'moby.image.id', aux: { ID: await inspect(host, 'ode', '.Id') } }],
    )
  },

  'Testcontainers builds and starts an image': async host => {
    const settings = ['TESTCONTAINERS_RYUK_DISABLED=true', 'TESTCONTAINERS_HOST_OVERRIDE=127.0.0.1']
    const program = join(import.meta.dirname, 'testcontainers-main.js')
    assert.equal(await host.ok(...settings, process.execPath, program), 'tern linux kept')
  },

  'a build without a session has its parameters': async host => {
    const text = `FROM busybox AS first\nCOPY data /
RUN echo $(cat /data) $(ulimit -n) $(grep reef /etc/hosts) $(ip route | wc -l) | tee /note\nFROM first\nRUN false`
    const query = {
      t: 'plain',
      target: 'first',
      labels: '{"kind":"fish"}',
      networkmode: 'none',
      extrahosts: 'reef:10.99.0.7',
      ulimits: '[{"Name":"nofile","Soft":321,"Hard":321}]',
    }
    const note = 'sent 321 10.99.0.7 reef 0\n'
    assert.equal(logOf(await build(host, text, query)), note)
    assert.equal(await inspect(host, 'plain', '.Config.Labels.kind'), 'fish')
    assert.equal(logOf(await build(host, text, query)), '')
    assert.equal(logOf(await build(host, text, { ...query, nocache: '1' })), note)
  },

  'a quiet build prints its id, or all of its failure': async host => {
    const messages = await build(host, 'FROM busybox\nRUN echo unseen', { q: '1', t: 'quiet' })
    assert.deepEqual(messages, [{ stream: `${await inspect(host, 'quiet', '.Id')}\n` }])
    for (const q of ['0', '1']) {
      const failed = await build(host, 'FROM busybox\nRUN echo why; exit 3', { q })
      assert.equal(logOf(failed), 'why\n')
      assert.match(failed.at(-1)?.error ?? '', /did not complete successfully: exit code: 3/)
    }
  },

  'a wrong request says why': async host => {
    const lastOf = async (query: object): Promise<string> =>
      JSON.stringify((await build(host, 'FROM busybox', query)).at(-1))
    assert.match(await lastOf({ networkmode: 'mine' }), /^{"message":"network mode .*mine.* not supported by buildkit/)
    assert.match(await lastOf({ t: 'Upper' }), /^{"message":.*lowercase/)
    assert.match(await lastOf({ dockerfile: 'Other' }), /"error":"failed to read dockerfile: open Other/)
    assert.match(await lastOf({ outputs: '[{"Type":"tar"}]' }), /"error":".*no active session/)
  },

  'a step ends when its build is cancelled, and when its client leaves': async host => {
    const step = `sleep 600.${process.pid}`
    const untilRunning = async (isWanted: boolean): Promise<boolean> =>
      eventually(`the step runs: ${isWanted}`, WAIT_MS, async () =>
        ((await run('pgrep', ['-f', `${step}$`])).status === 0) === isWanted ? true : undefined,
      )
    const cancelled = build(host, `FROM busybox\nRUN ${step}`, { buildid: 'mine' })
    await untilRunning(true)
    await messagesOf(await post(host, '/build/cancel?id=mine'))
    assert.match((await cancelled).at(-1)?.error ?? '', /cancel/i)
    await untilRunning(false)
    const left = await start(host, `FROM busybox\nRUN true; ${step}`)
    await untilRunning(true)
    left.destroy()
    await untilRunning(false)
  },

  'Docker 20.10 builds a folder with a secret, an archive, and into a folder': async host => {
    const command = `DOCKER_BUILDKIT=1 ${OLD_DOCKER.docker} build`
    await host.ok('sh', '-c', `${command} -t folder --build-arg WORD=a --secret id=token,src=token .`)
    assert.equal(await noteOf(host, 'folder'), 'a linux kept hidden')
    await host.ok(
      'sh',
      '-c',
      `tar cz . | ${command} -t archive --build-arg WORD=b --build-arg BUILDKIT_INLINE_CACHE=1 -`,
    )
    assert.equal(await noteOf(host, 'archive'), 'b linux kept')
    await host.ok('sh', '-c', `${command} --build-arg WORD=c -o ../out .`)
    assert.equal(readFileSync(join(host.folder, '../out/note'), 'utf8'), 'c linux kept\n')
  },

  'a private base image is pulled with the credentials of the client': async host => {
    await using _registry = await DebianRegistry.start(host.lab, 1, { address: '127.0.0.1', port: 5000, auth: true })
    const [image, docker] = [`${PRIVATE}/base`, new Docker({ socketPath: host.lab.socket(1) })]
    await host.ok('docker', 'tag', 'busybox', image)
    await messagesOf(await docker.getImage(image).push({ authconfig: USER }))
    await host.ok('docker', 'rmi', image)
    const isBuilt = (messages: readonly Message[]): boolean => messages.some(({ id }) => id === 'moby.image.id')
    assert.equal(isBuilt(await build(host, `FROM ${image}`)), false)
    const header = { 'X-Registry-Config': Buffer.from(JSON.stringify({ [PRIVATE]: USER })).toString('base64') }
    // dockerd's BuildKit ignores the header.
    assert.equal(isBuilt(await build(host, `FROM ${image}`, {}, header)), host.lab instanceof Lab)
    await host.run('docker', 'rmi', image)
    host.write({ Private: `FROM ${image}` })
    const options = { version: '2', dockerfile: 'Private', authconfig: USER, pull: true } as const
    const messages = await messagesOf(await docker.buildImage({ context: host.folder, src: ['Private'] }, options))
    assert.ok(isBuilt(messages), JSON.stringify(messages.at(-1)))
  },
}

testOnBoth('SDKs build with BuildKit', 'shoalposted', async (host, t) => {
  host.write({ Dockerfile: DOCKERFILE, data: 'kept\n', token: 'hidden' })
  for (const [name, check] of Object.entries(CASES)) await t.test(name, async () => check(host))
})
