/** Generates the instructions that change the configuration of an image. */
import { makeName, makeWord, VARIABLES } from './make-words.ts'
import type { Scope } from './scope.ts'

export function makeArg({ dice, escape }: Pick<Scope, 'dice' | 'escape'>): string {
  const declaration = (): string => makeName(dice) + (dice.chance(0.6) ? `=${makeWord(dice, escape)}` : '')
  return `ARG ${dice.several(1, dice.chance(0.8) ? 1 : 3, declaration).join(' ')}`
}

function makePairs({ dice, escape }: Scope, keys: readonly string[]): string {
  const word = (): string => makeWord(dice, escape)
  if (dice.chance(0.1)) return `${dice.pick(keys).replace(' ', '')} ${word()}  ${word()}`
  return dice.several(1, 3, () => `${dice.pick(keys)}=${dice.chance(0.05) ? '' : word()}`).join(' ')
}

function makeCommand({ dice }: Scope): string {
  return dice.pick([
    '["sh"]',
    '["/bin/app", "--flag", "$A"]',
    '[ "a b" , "\\u00e9\\"<&>" ]',
    '[]',
    '[""]',
    'echo $A "b  c"',
    "['single']",
    'exec app   --port=${B:-80} # kept',
  ])
}

function makeHealthcheck({ dice }: Scope): string {
  if (dice.chance(0.2)) return 'HEALTHCHECK NONE'
  const durations = ['interval', 'timeout', 'start-period', 'start-interval'].flatMap(name =>
    dice.maybe(0.3, () => `--${name}=${dice.pick(['5s', '1m30s', '500ms', '1.5h', '0s'])}`),
  )
  const retries = dice.maybe(0.3, () => `--retries=${dice.between(0, 5)}`)
  const command = dice.pick(['["true"]', '["probe", "$A"]', 'test -e /$A || exit 1'])
  return ['HEALTHCHECK', ...durations, ...retries, dice.pick(['CMD', 'cmd']), command].join(' ')
}

function makeUser({ dice, hasShell }: Scope): string {
  const names = hasShell ? ['root', 'root', 'app', 'app:staff', 'www:0', '1000:www', '${UNSET:-app}', '"app"'] : []
  return `USER ${dice.pick([...names, '0', '1000', '1234', '1234:5678', '0:50'])}`
}

function makeWorkdir({ dice }: Scope): string {
  const existing = ['/', '/tmp', '/lib', '/srv', '/var/run']
  const below = ['/lib/work', '/srv/site/a', '/var/run/app', '/home/app/x']
  const fresh = ['/app', '/app/', 'work', 'a/b', '..', './w/../v', '/w-${A:-none}', '"/my work"', '/w//x/.', '/w$B']
  return `WORKDIR ${dice.pick(dice.pick([existing, below, fresh, fresh]))}`
}

export function makeMetadata(scope: Scope): string {
  const { dice } = scope
  const ports = ['80', '443/tcp', '53/udp', '8000-8002', '9/SCTP', '${UNSET:-81}', '"82"', '7000-7001/udp', '8080:80']
  const volumes = ['/data', '["/v1", "/v2"]', '/v1 /v-$A', '["/v-${B:-x}/"]', 'relative', '/srv', '/out']
  const shells = ['["/bin/ash", "-c"]', '["/bin/env", "VIA=shell", "/bin/sh", "-c"]', '["/bin/sh", "-u", "+u", "-c"]']
  return dice.weighted([
    [8, () => makeArg(scope)],
    [7, () => `ENV ${makePairs(scope, [...VARIABLES, 'OTHER', 'http_proxy'])}`],
    [0.5, () => `ENV PATH=${dice.pick(['/app/bin:$PATH', '"${PATH}:/x"'])}`],
    [4, () => `LABEL ${makePairs(scope, ['one', 'two', 'org.example.key', '"a key"', 'k$A'])}`],
    [5, () => makeWorkdir(scope)],
    [2.5, () => makeUser(scope)],
    [2, () => `CMD ${makeCommand(scope)}`],
    [2, () => `ENTRYPOINT ${makeCommand(scope)}`],
    [1.5, () => makeHealthcheck(scope)],
    [1.5, () => `EXPOSE ${dice.several(1, 3, () => dice.pick(ports)).join(' ')}`],
    [1.5, () => `VOLUME ${dice.pick(volumes)}`],
    [1, () => `SHELL ${dice.pick(shells)}`],
    [0.7, () => `STOPSIGNAL ${dice.pick(['SIGINT', '9', 'term', '${UNSET:-SIGHUP}', 'SIGRTMIN+3'])}`],
    [0.5, () => `MAINTAINER ${dice.pick(['someone <a@example.test>', '"$A"'])}`],
  ])
}
