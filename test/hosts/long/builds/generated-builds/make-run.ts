/** Generates RUN. Its result depends on nothing but its inputs, except for nonces, which tell when it ran. */
import { SALT } from './build.ts'
import type { Dice } from './dice.ts'
import { makeExistingPath } from './make-copy.ts'
import { makeDocument, makeHeredoc } from './make-words.ts'
import type { Instruction, Scope } from './scope.ts'

interface Mount {
  readonly options: readonly string[]
  /** What the step does with it. `name` is that of a file in /out. */
  use(name: string): string
}

function makeTarget(dice: Dice): string {
  return dice.pick(['/mnt', '/mnt', '/m/deep/er', 'rel', '/lib/m', '/tmp/m', '/srv/m']) + dice.serial()
}

function makeOwnership(dice: Dice, modes: readonly string[]): string[] {
  return [
    ...dice.maybe(0.25, () => 'uid=1000'),
    ...dice.maybe(0.2, () => 'gid=50'),
    ...dice.maybe(0.25, () => `mode=${dice.pick(modes)}`),
  ]
}

function makeBind({ dice, context, named, sources }: Scope): Mount {
  const fromSource = (): string[] => {
    // To a mount, a number is no stage but an image, which would be looked for in a registry.
    const { name, paths } = dice.pick(sources.filter(each => !/^\d/.test(each.name)))
    return [`from=${name}`, `source=${dice.pick(paths).replace(/\/[^/]*\*.*/, '')}`]
  }
  const within = (tree: typeof context): string[] =>
    dice
      .maybe(0.7, () => `${dice.pick(['source', 'src'])}=${makeExistingPath(dice, tree)}`)
      .filter(each => !/[ $']/.test(each))
  const source = dice.weighted([
    [3, () => within(context)],
    [Math.min(sources.length, 3), fromSource],
    [named.length > 0 ? 1 : 0, () => ['from=named', ...within(named)]],
  ])
  const target = makeTarget(dice)
  const access = dice.maybe(0.3, () => dice.pick(['rw', 'ro', 'readwrite=true', 'readonly=false']))
  return {
    options: [...dice.maybe(0.7, () => 'type=bind'), ...source, `${dice.pick(['target', 'dst'])}=${target}`, ...access],
    use: name => `touch ${target}/written; probe ${name} ${target}`,
  }
}

/** Which earlier steps have filled a cache depends on what was cached, so a step looks only at the folder itself. */
function makeCache({ dice }: Scope): Mount {
  // Commands change the owner of /srv and all below it, which would outlast the build in a cache.
  const target = `${makeTarget(dice).replace(/^\/srv\//, '/mnt/')}-${SALT}`
  const id = dice.maybe(0.5, () => `id=${dice.pick(['one', 'two'])}-${SALT}`)
  const sharing = dice.maybe(0.4, () => `sharing=${dice.pick(['shared', 'locked', 'private'])}`)
  return {
    options: ['type=cache', `target=${target}`, ...id, ...sharing, ...makeOwnership(dice, ['0750', '0700'])],
    use: name => `stat -c '%a %u:%g' ${target} >/out/${name}; touch ${target}/${name}`,
  }
}

function makeTmpfs({ dice }: Scope): Mount {
  const target = dice.chance(0.2) ? '/opt' : makeTarget(dice)
  return {
    options: ['type=tmpfs', `target=${target}`, ...dice.maybe(0.3, () => 'size=1m')],
    use: name => `touch ${target}/gone; probe ${name} ${target}`,
  }
}

function makeSecret({ dice }: Scope): Mount {
  const id = dice.chance(0.8) ? 'token' : 'absent'
  const target = dice.chance(0.4) ? `/keys${dice.serial()}/key` : undefined
  const options = [
    ...(target === undefined ? [] : [`target=${target}`]),
    ...dice.maybe(0.3, () => 'env=TOKEN'),
    ...dice.maybe(id === 'token' ? 0.3 : 0.03, () => dice.pick(['required', 'required=true'])),
    ...makeOwnership(dice, ['0444', '0600']),
  ]
  return {
    options: ['type=secret', `id=${id}`, ...options],
    use: name => `probe ${name} ${target ?? `/run/secrets/${id}`}; echo "\${TOKEN-unset}" >>/out/${name}`,
  }
}

/** A command that may fail, for example for want of rights: the step goes on. */
function makeCommand(dice: Dice): string {
  const name = `r${dice.serial()}`
  const changes = [
    'rm -r /srv; mkdir /srv',
    'rm /opt/su /lib/arch/libdemo.so.1',
    'rm -r /var/empty; echo file >/var/empty',
    'mv /usr/lib/arch /usr/lib/moved; mkdir /usr/lib/arch',
    'chmod 700 /opt /opt/ping',
    'chown -R 7:8 /srv /home',
    'echo more >>/opt/su',
    'ln /srv/index.html /out/hard',
    'rm -rf /shared/* ./*.txt',
    `mkdir -p ${name}/empty; ln -s ../nowhere ${name}/link; mkfifo ${name}/pipe`,
    `echo a >/out/${name}; ln /out/${name} /out/${name}b; chmod 4711 /out/${name}`,
  ]
  return dice.weighted([
    [4, () => `probe ${name}`],
    [2, () => `echo "$A" \${B:-none} '$C' >/out/${name}`],
    [3, () => `echo nonce-${name}-$(cat /proc/sys/kernel/random/uuid) >/out/${name}`],
    [2, () => `cat /out/r* /d*/*.txt | grep '^nonce\\|^one\\|^two' >/out/all-${name}`],
    [4, () => dice.pick(changes)],
  ])
}

export function makeRun(scope: Scope): Instruction {
  const { dice } = scope
  const makers = [makeBind, makeBind, makeBind, makeCache, makeTmpfs, makeSecret]
  const mounts = dice.chance(0.5) ? dice.several(1, 2, () => dice.pick(makers)(scope)) : []
  const flags = [
    ...mounts.map(({ options }) => `--mount=${options.join(',')}`),
    ...dice.maybe(0.05, () => `--network=${dice.pick(['none', 'default'])}`),
  ]
  const commands = [
    ...mounts.map(mount => mount.use(`m${dice.serial()}`)),
    ...dice.several(1, 3, () => makeCommand(dice)),
    dice.chance(0.01) ? 'false' : 'true',
  ]
  const script = (first: readonly string[]): string => makeHeredoc(dice, 'END', [...first, ...commands]).join('')
  const withInput = (): string => {
    const [start, body] = makeHeredoc(
      dice,
      'EOF',
      makeDocument(dice).filter(line => !/\$\{.*[/?]/.test(line)),
    )
    return `cat ${start} >/out/h${dice.serial()}; ${commands.join('; ')}${body}`
  }
  const command = dice.weighted([
    [6, () => commands.join('; ')],
    [1.5, () => JSON.stringify([dice.pick(['sh', '/bin/sh']), '-c', commands.join('; ')])],
    [1, () => script([])],
    [0.7, () => script(['#!/bin/sh'])],
    [1, withInput],
  ])
  return { text: ['RUN', ...flags, command].join(' ') }
}
