/** Any text of a label is text in HAProxy's configuration, and HAProxy itself accepts it. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import type { IngressBackend } from '../../../src/features/ingress/node/proxy/ingress-state.ts'
import type { HttpMiddlewares, HttpRoute } from '../../../src/api/swarm/http/http-route.ts'
import { randomInt } from '../../../src/base/random.ts'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { middlewaresOf, route, stateOf, writeConfig, type Settings } from '../../support/loopback-proxy.ts'

const SETS = 4
const ROUTES = 60
const PORT = 18_080
/** What means something to HAProxy, to its quotes, its log formats, its regular expressions or its lists. */
const PIECES = [
  "'",
  '"',
  '\\',
  '\\\\',
  '#',
  '$',
  '${HOME}',
  '"$HOME"',
  '%',
  '%[src]',
  '%{+Q}o',
  '%%',
  '%ci',
  '%20',
  ' ',
]
  .concat([
    '{ TRUE }',
    '(',
    ')',
    '[',
    ']',
    ',',
    '-f',
    '--',
    '*',
    '|',
    '^',
    '.',
    '?',
    '+',
    ';',
    'ü',
    '<b>',
    '@',
    '=',
    ':',
  ])
  .concat(['if', 'unless', 'http-request', 'a', 'B', '0', '\u0085', '\u2028', '😀'])
const CONTROLS = ['\n', '\r\n  server evil 192.0.2.1:1', '\0', '\t']
/** As the readers of labels let them through. */
const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/
const PATH = /^(?:[\w.~!$&'()*+,;=:@/-]|%[0-9A-Fa-f]{2})*$/
const HASHES = ['$2y$05$abcdefghijklmnopqrstuu', '$apr1$salt$', '{SHA}', '$6$rounds=1000$', '$5$', '$1$']

class Texts {
  readonly random: SeededRandom
  constructor(seed: number) {
    this.random = new SeededRandom(seed)
  }

  pick<T>(from: readonly T[]): T {
    return from[randomInt(this.random, from.length)] as T
  }

  text(pieces: readonly string[] = PIECES): string {
    return Array.from({ length: 1 + randomInt(this.random, 8) }, () => this.pick(pieces)).join('')
  }

  token(): string {
    return this.text(PIECES.filter(piece => TOKEN.test(piece)))
  }

  path(): string {
    return `/${this.text(PIECES.filter(piece => PATH.test(piece)))}`
  }

  user(): string {
    return `${this.text(PIECES.filter(piece => !/[:,]/.test(piece)))}:${this.pick(HASHES)}${this.token()}`
  }

  headers(): Readonly<Record<string, string>> {
    const value = (): string => this.pick([this.text(), this.text(), '', this.text([...PIECES, ...CONTROLS])])
    return Object.fromEntries([1, 2].map(() => [this.token(), value()]))
  }

  middlewares(): HttpMiddlewares {
    const all: Settings = {
      strip: [this.path(), this.path()],
      add: this.path(),
      sticky: { name: this.token(), secure: true, httpOnly: true },
      auth: this.pick([{ users: [this.user(), this.user()] }, { secret: 'users' }]),
      forwardAuth: {
        address: `http://10.0.0.1/${this.token()}?${this.token()}`,
        responseHeaders: [this.token(), this.token()].slice(randomInt(this.random, 3)),
      },
      rate: { requests: 1 + randomInt(this.random, 1e9), periodMs: 1 + randomInt(this.random, 1e9), burst: 1 },
      bodyMax: 1 + randomInt(this.random, 2 ** 40),
      allow: ['10.0.0.0/8', 'fd00::/8', '::1'],
      requestHeaders: this.headers(),
      responseHeaders: this.headers(),
    }
    return middlewaresOf(Object.fromEntries(Object.entries(all).filter(() => this.random.next() < 0.6)))
  }

  backend(at: number): IngressBackend {
    const options: Partial<HttpRoute> = {
      path: this.path(),
      exact: this.pick([true, false]),
      protocol: this.pick(['http', 'h2c', 'https'] as const),
      middlewares: this.middlewares(),
    }
    const serviceName = `s${at}`
    return {
      serviceId: serviceName,
      serviceName,
      route: route({ host: `h${at}.test`, ...options }),
      addresses: ['10.0.0.2'],
    }
  }
}

/** The directive of each line, and what an action of a rule is. */
function directivesIn(config: string): readonly string[] {
  return config.split('\n').map(line => {
    const [first = '', second = ''] = line.trim().split(' ')
    return /^(?:http-|filter|tune)/.test(first) ? `${first} ${second}` : first
  })
}

test('HAProxy takes every text of a label as text', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-proxy-texts-'))
  try {
    const harmless = new Texts(0)
    harmless.text = () => 'a'
    const plain = writeConfig(
      join(folder, 'plain'),
      stateOf(Array.from({ length: 99 }, (_, at) => harmless.backend(at))),
      PORT,
    )
    const known = new Set(directivesIn(readFileSync(plain, 'utf8')))
    const configs = Array.from({ length: SETS }, (_, seed) => {
      const texts = new Texts(seed + 1)
      const users = `${texts.user()}\n${texts.text([...PIECES, ...CONTROLS])}\n`
      const state = stateOf(
        Array.from({ length: ROUTES }, (_, at) => texts.backend(at)),
        { secrets: new Map([['users', users]]) },
      )
      return writeConfig(join(folder, String(seed)), state, PORT)
    })
    for (const config of configs) {
      const foreign = directivesIn(readFileSync(config, 'utf8')).filter(directive => !known.has(directive))
      assert.deepEqual(foreign, [], config)
      await promisify(execFile)('haproxy', ['-c', '-f', config])
    }
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
})
