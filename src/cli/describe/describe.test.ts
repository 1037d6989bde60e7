import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { PROGRAM_FLAGS } from '../../daemon/config/settings/parse-flags.ts'
import { TABLE } from '../command-table.ts'
import { bashScript } from './bash.ts'
import { describeCommands, flagsOfHelp } from './described.ts'
import { fishScript } from './fish.ts'
import { manPages } from './man.ts'
import { referencePage } from './reference.ts'
import { zshScript } from './zsh.ts'

const commands = await describeCommands(TABLE, PROGRAM_FLAGS)
const bash = bashScript(TABLE, commands)

test('shellcheck finds no error in the completion script for bash', () => {
  const { status, stdout } = spawnSync('shellcheck', ['--shell=bash', '--severity=error', '-'], { input: bash })
  assert.equal(status, 0, String(stdout))
})

/** The completions that bash offers after these words. A function replaces `shoal` and prints its arguments. */
function complete(...words: readonly string[]): readonly string[] {
  const script = `${bash}
shoal() { echo "asked:$*" | tr ' ' _; }
COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); COMP_LINE="$*"; COMP_POINT=\${#COMP_LINE}
_shoal; printf '%s\\n' "\${COMPREPLY[@]}"`
  return execFileSync('bash', ['-c', script, 'bash', ...words], { encoding: 'utf8' })
    .trim()
    .split('\n')
}

for (const [line, expected] of [
  [['shoal', 'swarm', 'join-'], ['join-token']],
  [['shoal', '-H', 'unix:///x', 'swarm', 'join-'], ['join-token']],
  [['shoal', 'service', 'create', '--replicas-'], ['--replicas-max-per-node']],
  [['shoal', 'network', 'doc'], ['doctor']],
  [['shoal', '--context', 'far', 'service', 'rm', ''], ['asked:--context_far___names_services']],
  [['shoal', 'up', ''], ['asked:__names_folder-services']],
  [['shoal', 'compose', 'logs', ''], ['asked:__names_folder-services']],
  [['shoal', 'node', 'update', '--availability', ''], ['asked:__names_words:active,pause,drain']],
  [['shoal', 'volume', 'move', '--to', ''], ['asked:__names_nodes']],
  [['shoal', 'alert', 'test', ''], ['asked:__names_channels']],
  [['shoal', 'service', 'create', '--network', ''], ['asked:__names_networks']],
  [
    ['shoal', 'service', 'create', '--name', 'x', '--repl'],
    ['--replicas', '--replicas-max-per-node'],
  ],
] as const)
  test(`bash completes '${line.join(' ')}' with ${expected.join(' ')}`, () => {
    assert.deepEqual(complete(...line), expected)
  })

test('the completion scripts for zsh and fish contain every command', () => {
  const [zsh, fish] = [zshScript(TABLE, commands), fishScript(TABLE, commands)]
  for (const { names } of commands)
    for (const name of names) {
      const path = `'/${name.replaceAll(' ', '/')}'`
      assert.ok(zsh.includes(path) && fish.includes(path), name)
    }
})

test('every command has a manual page with its flags and examples', () => {
  const pages = manPages(TABLE, commands, '1.0')
  assert.equal(pages.size, commands.length + 1)
  assert.match(
    pages.get('shoal-service-scale.1') ?? '',
    /^\.TH SHOAL\\-SERVICE\\-SCALE 1[\s\S]*\.B \\-d, \\-\\-detach\n/,
  )
  assert.match(pages.get('shoal-service-scale.1') ?? '', /\.SH EXAMPLES\n\.nf\nshoal service scale shop_web=5\n\.fi/)
  assert.match(pages.get('shoal.1') ?? '', /\.SH COMMANDS[\s\S]*\.B swarm\nCreate, join and manage a swarm/)
})

test('the reference has every command with its flags', () => {
  const page = readFileSync(join(import.meta.dirname, '../../../../docs/reference/commands.md'), 'utf8')
  assert.equal(page, referencePage(TABLE, commands), 'run npm run reference')
})

test('outside code, the reference has nothing that VitePress takes for a tag, an attribute or a template', () => {
  const prose = referencePage(TABLE, commands).replace(/```sh[^]*?```|`.*?`|<!--.*-->/g, '')
  assert.equal(prose.match(/.*[<{`].*/g), null)
})

test("completion finds the daemon's flags in its help", () => {
  const help = `Options:
  -H, --host address   Address to
                       listen on
      --host-gateway-ip addresses
                       IP addresses
      --validate       Validate the configuration
`
  assert.deepEqual(flagsOfHelp(help), [
    { name: 'host', value: 'address', help: 'Address to listen on', short: 'H' },
    { name: 'host-gateway-ip', value: 'addresses', help: 'IP addresses' },
    { name: 'validate', value: '', help: 'Validate the configuration' },
  ])
})
