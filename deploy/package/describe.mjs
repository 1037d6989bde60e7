/**
 * describe.mjs FOLDER: writes the manual pages, and completion for bash, zsh and fish, from the commands and flags.
 * source.mjs compiles and runs it.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { TABLE } from '../../src/cli/command-table.ts'
import { bashScript } from '../../src/cli/describe/bash.ts'
import { describeCommands } from '../../src/cli/describe/described.ts'
import { fishScript } from '../../src/cli/describe/fish.ts'
import { manPages } from '../../src/cli/describe/man.ts'
import { zshScript } from '../../src/cli/describe/zsh.ts'
import { PROGRAM_FLAGS } from '../../src/daemon/config/settings/parse-flags.ts'
import { VERSION } from '../../src/daemon/version.ts'

const commands = await describeCommands(TABLE, PROGRAM_FLAGS)

const folder = process.argv[2]
mkdirSync(join(folder, 'man1'), { recursive: true })
for (const [name, script] of Object.entries({ 'shoal.bash': bashScript, _shoal: zshScript, 'shoal.fish': fishScript }))
  writeFileSync(join(folder, name), script(TABLE, commands))
for (const [name, text] of manPages(TABLE, commands, VERSION)) writeFileSync(join(folder, 'man1', name), text)
