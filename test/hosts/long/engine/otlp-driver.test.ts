/** Tasks send their logs over OTLP and TLS. OpenTelemetry's own code, generated from its .proto files, decodes them. */
import assert from 'node:assert/strict'
import { execFileSync, spawn, type ChildProcess } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { after, before, test } from 'node:test'
import { compileFunction } from 'node:vm'
import { gunzipSync } from 'node:zlib'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 60_000
const ADDRESS = '10.99.0.254'
const TOKEN = 'Bearer hunter2'
/** Only one file of it is needed, and none of its dependencies. */
const PACKAGE = '@opentelemetry/otlp-transformer@0.57.2'

type Attributes = readonly { readonly key: string; readonly value: { readonly stringValue: string } }[]
interface Export {
  readonly resourceLogs: readonly {
    readonly resource: { readonly attributes: Attributes }
    readonly scopeLogs: readonly {
      readonly logRecords: readonly {
        readonly timeUnixNano: { toString(): string }
        readonly body: { readonly stringValue: string }
        readonly attributes: Attributes
      }[]
    }[]
  }[]
}
interface Request {
  readonly status?: number
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

let lab: Lab
let receiver: ChildProcess | undefined
let decode: (bytes: Uint8Array) => Export
const requests: Request[] = []
const file = (name: string): string => join(lab.folder, name)

function loadDecoder(): typeof decode {
  const archive = execFileSync('npm', ['pack', '--silent', PACKAGE], { cwd: lab.folder, encoding: 'utf8' }).trim()
  const code = execFileSync('tar', ['-xzOf', file(archive), 'package/build/src/generated/root.js'], {
    maxBuffer: 1 << 24,
  })
  const module = { exports: {} }
  const load = compileFunction(code.toString(), ['module', 'require']) as (...parameters: unknown[]) => void
  load(module, createRequire(import.meta.url))
  const path = 'opentelemetry.proto.collector.logs.v1.ExportLogsServiceRequest'.split('.')
  const type = path.reduce((at, name) => Reflect.get(at, name) as object, module.exports) as { decode: typeof decode }
  return bytes => type.decode(bytes)
}

before(async () => {
  lab = await Lab.up('shoalotlp', 1)
  await lab.form(1, 1)
  decode = loadDecoder()
  const subject = ['-subj', '/CN=receiver', '-addext', `subjectAltName=IP:${ADDRESS}`, '-days', '2']
  const key = [
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:P-256',
    '-nodes',
    '-keyout',
    file('key'),
    '-out',
    file('ca'),
  ]
  execFileSync('openssl', ['req', '-x509', ...key, ...subject], { stdio: 'ignore' })
  writeFileSync(file('pem'), Buffer.concat([readFileSync(file('key')), readFileSync(file('ca'))]))
  const main = [process.execPath, 'dist/test/support/otlp-receiver-main.js', ADDRESS, file('pem'), file('busy')]
  const child = spawn('bash', [lab.script, 'client', ...main], {
    env: { ...process.env, LAB: lab.name },
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  receiver = child
  createInterface(child.stdout).on('line', line => requests.push(JSON.parse(line) as Request))
  await eventually('the receiver', WAIT_MS, async () => requests.shift())
  await lab.dockerWith({ input: `Authorization: ${TOKEN}\n` }, 1, 'secret', 'create', 'token', '-')
})
after(async () => {
  receiver?.stdin?.end()
  await dispose(lab)
})

function plain(attributes: Attributes): Readonly<Record<string, string>> {
  return Object.fromEntries(attributes.map(({ key, value }) => [key, value.stringValue]))
}

/** The records of a service that the receiver answered with this status. */
function records(service: string, wanted = 200) {
  return requests
    .filter(({ status }) => status === wanted)
    .flatMap(request =>
      decode(gunzipSync(Buffer.from(request.body, 'base64'))).resourceLogs.flatMap(({ resource, scopeLogs }) =>
        scopeLogs
          .flatMap(({ logRecords }) => logRecords)
          .map(({ body, attributes, timeUnixNano }) => ({
            request,
            text: body.stringValue,
            attributes: plain(attributes),
            resource: plain(resource.attributes),
            atMs: Number(timeUnixNano.toString()) / 1e6,
          })),
      ),
    )
    .filter(({ resource }) => resource['service.name'] === service)
}

async function create(name: string, script: string, options: readonly string[], ...flags: readonly string[]) {
  const all = [`otlp-endpoint=https://${ADDRESS}:4318/otlp`, ...options].flatMap(option => ['--log-opt', option])
  const spec = [
    '--name',
    name,
    '--log-driver',
    'otlp',
    ...all,
    ...flags,
    'busybox',
    'sh',
    '-c',
    `${script}; exec sleep 900`,
  ]
  await lab.ok(1, 'service', 'create', '-d', '--init', '--no-resolve-image', ...spec)
}

async function untilSent(service: string, text: string, status = 200): Promise<void> {
  await eventually(`${text} of ${service}`, WAIT_MS, async () =>
    records(service, status).find(each => each.text === text),
  )
}

test('lines arrive in order with their time, stream and resource, and with the header of a secret', async () => {
  const startMs = Date.now()
  const script = String.raw`seq 5000; printf 'caf\303\251 \377\n' >&2; printf %020000d 7; echo; echo end`
  const options = [`otlp-tls-ca-cert=${file('ca')}`, 'otlp-headers-secret=token', 'env=TIER']
  await create('web', script, options, '--secret', 'token', '-e', 'TIER=front')
  await untilSent('web', 'end')
  await untilSent('web', 'café \ufffd')
  const all = records('web')
  const of = (stream: string) => all.filter(({ attributes }) => attributes['log.iostream'] === stream)
  assert.deepEqual(
    of('stderr').map(({ text }) => text),
    ['café \ufffd'],
  )
  assert.deepEqual(
    of('stdout')
      .slice(0, 5000)
      .map(({ text }) => Number(text)),
    Array.from({ length: 5000 }, (_, at) => at + 1),
  )
  const long = of('stdout').slice(5000, -1)
  assert.equal(long.map(({ text }) => text).join(''), '7'.padStart(20_000, '0'))
  assert.deepEqual(
    long.map(({ attributes }) => attributes['partial_last']),
    ['false', 'true'],
  )
  assert.ok(all.every(({ atMs }) => atMs >= startMs && atMs <= Date.now()))
  const { resource, request } = all[0] ?? assert.fail()
  const [id, name = ''] = (await lab.ok(1, 'ps', '--no-trunc', '--format', '{{.ID}} {{.Names}}')).split(' ')
  assert.deepEqual(resource, {
    'host.name': 'h1',
    'service.name': 'web',
    'service.instance.id': name.split('.')[2],
    'container.id': id,
    'container.name': name,
    'container.image.name': 'busybox',
    TIER: 'front',
  })
  assert.deepEqual([request.url, request.headers['authorization']], ['/otlp/v1/logs', TOKEN])
  assert.ok(!(await lab.ok(1, 'inspect', 'web', name)).includes('hunter2'))
})

test('a busy receiver gets all lines later, after a restart of the daemon and the removal of the task', async () => {
  writeFileSync(file('busy'), '')
  await create(
    'late',
    'echo one; echo two',
    [`otlp-tls-ca-cert=${file('ca')}`, 'otlp-headers-secret=token'],
    '--secret',
    'token',
  )
  await untilSent('late', 'one', 503)
  await lab.lab('stop', '1')
  requests.length = 0
  await lab.start(1)
  await untilSent('late', 'two', 503)
  await eventually('service rm', WAIT_MS, async () => lab.ok(1, 'service', 'rm', 'late'))
  await eventually('the removal', WAIT_MS, async () => (await lab.ok(1, 'ps', '-aqf', 'name=late')) === '' || undefined)
  rmSync(file('busy'))
  await untilSent('late', 'two')
  assert.deepEqual(
    records('late').map(({ text, request }) => [text, request.headers['authorization']]),
    [
      ['one', TOKEN],
      ['two', TOKEN],
    ],
  )
  assert.equal((await lab.shoal(1, 'service', 'logs', '--raw', 'late')).stdout, 'one\ntwo\n')
  assert.deepEqual(records('web'), [], 'lines that were taken are not sent again')
})

test('a receiver with an unknown certificate gets nothing, and a missing secret fails the task', async () => {
  await create('wary', 'echo private', ['otlp-headers=authorization=hunter2'])
  await eventually(
    'the warning',
    WAIT_MS,
    async () => /POST to [\d.:]+: self.signed certificate/.exec(lab.log(1)) ?? undefined,
  )
  assert.deepEqual(records('wary'), [])
  await create('bare', 'true', ['otlp-headers-secret=token'], '--restart-condition', 'none')
  await eventually('the error', WAIT_MS, async () => {
    assert.match(await lab.ok(1, 'service', 'ps', '--no-trunc', 'bare'), /no secret at \/run\/secrets\/token; add it/)
    return true
  })
  assert.ok(!lab.log(1).includes('hunter2'))
})
