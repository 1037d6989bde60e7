import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer, request, type Server } from 'node:https'
import { homedir, tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { unpackDebianPackages } from './debian-suite.ts'
import { run } from './lab.ts'
import { eventually } from './until.ts'

const ROOT = join(homedir(), '.cache/shoal/acme-forky')
const START_LIMIT_MS = 30_000
const [FRONT_PORT, PORT, MANAGEMENT_PORT] = [14_000, 14_001, 15_000]
/** pebble refuses requests without it. */
const OWN_HEADERS = { 'user-agent': 'shoal-test' }
const PROFILES = { classic: { validityPeriod: 90 * 86_400 }, shortlived: { validityPeriod: 160 * 3_600 } }

/**
 * Unpacks pebble and lego of Debian testing if need be: those of Debian 12 have neither ARI nor profiles.
 * @returns the folder of the programs
 */
export async function unpackCurrentAcmeTools(): Promise<string> {
  await unpackDebianPackages(ROOT, 'forky', ['pebble', 'lego'])
  return join(ROOT, 'usr/bin')
}

/** The payload of a request of ACME, as far as tests read it. */
export interface AcmePayload {
  readonly identifiers?: readonly { readonly value: string }[]
  readonly replaces?: string
}

export interface AcmeRefusal {
  readonly status: number
  readonly type: string
  readonly detail: string
  readonly retryAfter?: string
}

/**
 * pebble on a loopback address of its own, which takes every challenge as valid. It has no rate limits, so a proxy in
 * front of it refuses requests as Let's Encrypt does.
 */
export class LoopbackAuthority implements AsyncDisposable {
  readonly requests: { readonly path: string; readonly payload: AcmePayload }[] = []
  refuse: (path: string, payload: AcmePayload) => AcmeRefusal | undefined = () => undefined
  readonly #address = `127.${1 + Math.floor(Math.random() * 250)}.${process.pid % 250}.14`
  readonly directory = `https://${this.#address}:${FRONT_PORT}/dir`
  readonly #folder = mkdtempSync(join(tmpdir(), 'shoal-acme-'))
  #pebble: ChildProcess | undefined
  #front: Server | undefined

  /** @param bindings keys of external account binding by their ids; present: it requires one */
  static async start(bindings?: Readonly<Record<string, string>>): Promise<LoopbackAuthority> {
    const authority = new LoopbackAuthority()
    await authority.#start(bindings)
    return authority
  }

  /** The certificate of its servers. */
  get root(): string {
    return readFileSync(join(this.#folder, 'cert.pem'), 'utf8')
  }

  /** Has pebble suggest this renewal window for a certificate in PEM. */
  async suggest(pem: string, startMs: number, endMs: number): Promise<void> {
    const suggestedWindow = { start: new Date(startMs), end: new Date(endMs) }
    const body = JSON.stringify({ Certificate: pem, ARIResponse: JSON.stringify({ suggestedWindow }) })
    const answer = await this.#send(
      MANAGEMENT_PORT,
      { method: 'POST', url: '/set-renewal-info/', headers: OWN_HEADERS },
      body,
    )
    if (answer.statusCode !== 200) throw new Error(await text(answer))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#front?.close().closeAllConnections()
    if (this.#pebble?.kill() === true) await once(this.#pebble, 'exit')
    rmSync(this.#folder, { recursive: true, force: true })
  }

  async #start(bindings: Readonly<Record<string, string>> | undefined): Promise<void> {
    const [certificate, privateKey] = [join(this.#folder, 'cert.pem'), join(this.#folder, 'key.pem')]
    await run('openssl', [
      ...['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '2'],
      ...[
        '-subj',
        '/CN=acme',
        '-addext',
        `subjectAltName=IP:${this.#address}`,
        '-keyout',
        privateKey,
        '-out',
        certificate,
      ],
    ])
    const pebble = {
      listenAddress: `${this.#address}:${PORT}`,
      managementListenAddress: `${this.#address}:${MANAGEMENT_PORT}`,
      certificate,
      privateKey,
      profiles: PROFILES,
      externalAccountBindingRequired: bindings !== undefined,
      externalAccountMACKeys: bindings,
    }
    const config = join(this.#folder, 'config.json')
    writeFileSync(config, JSON.stringify({ pebble }))
    // Nothing listens at its name server, so that no look-up leaves this machine.
    const args = ['-config', config, '-dnsserver', `${this.#address}:8053`]
    this.#pebble = spawn(join(await unpackCurrentAcmeTools(), 'pebble'), args, {
      stdio: 'ignore',
      env: { PEBBLE_VA_NOSLEEP: '1', PEBBLE_VA_ALWAYS_VALID: '1', PEBBLE_WFE_NONCEREJECT: '5' },
    })
    this.#front = createServer({ cert: this.root, key: readFileSync(privateKey) }, (got, answer) => {
      this.#forward(got, answer).catch(() => answer.destroy())
    }).listen(FRONT_PORT, this.#address)
    for (const port of [PORT, MANAGEMENT_PORT])
      await eventually('pebble', START_LIMIT_MS, () => this.#send(port, { url: '/dir', headers: OWN_HEADERS }, ''), 50)
  }

  async #forward(got: IncomingMessage, answer: ServerResponse): Promise<void> {
    const body = await text(got)
    const { payload: encoded = '' } = JSON.parse(body || '{}') as { payload?: string }
    const payload = JSON.parse(Buffer.from(encoded, 'base64url').toString() || '{}') as AcmePayload
    const path = got.url ?? ''
    this.requests.push({ path, payload })
    const refusal = this.refuse(path, payload)
    if (refusal === undefined) {
      const real = await this.#send(PORT, got, body)
      real.pipe(answer.writeHead(real.statusCode ?? 500, real.headers))
      return
    }
    const { status, type, detail, retryAfter } = refusal
    if (retryAfter !== undefined) answer.setHeader('Retry-After', retryAfter)
    answer.writeHead(status, { 'Content-Type': 'application/problem+json' })
    answer.end(JSON.stringify({ type: `urn:ietf:params:acme:error:${type}`, detail, status }))
  }

  async #send(
    port: number,
    { method, url, headers }: Pick<IncomingMessage, 'method' | 'url' | 'headers'>,
    body: string,
  ): Promise<IncomingMessage> {
    const sent = request({ host: this.#address, port, method, path: url, headers, ca: this.root, agent: false })
    return ((await once(sent.end(body), 'response')) as [IncomingMessage])[0]
  }
}
