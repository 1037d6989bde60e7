import type { Table } from '../command/command.ts'
import { findCommandSnippet, spellings } from './bash.ts'
import { completionNodes, quote, type CompletionNode } from './completion-data.ts'
import type { DescribedCommand } from './described.ts'

export function zshScript(table: Table, commands: readonly DescribedCommand[]): string {
  const nodes = completionNodes(table, commands)
  return `#compdef ${table.program}
_${table.program}() {
  local -a choices flags found before=("\${(@)words[2,CURRENT-1]}")
  local names=
${findCommandSnippet(table, nodes)}
  case $at in
${nodes.map(nodeCase).join('\n')}
  esac
  if [[ $PREFIX == -* ]]; then
    _describe flag flags
  elif [[ -n $names ]]; then
    found=("\${(@f)$("\${words[1]}" "\${globals[@]}" __names "$names" 2>/dev/null)}")
    [[ -n "\${found[*]}" ]] && compadd -a found || _files
  else
    _describe command choices || _files
  fi
}
if [ "$funcstack[1]" = "_${table.program}" ]; then
  _${table.program} "$@"
else
  compdef _${table.program} ${table.program}
fi
`
}

function nodeCase({ paths, commands, flags, names, flagValueKinds }: CompletionNode): string {
  const described = (pairs: readonly (readonly [string, string])[]): string =>
    pairs.map(([word, what]) => quote(`${word.replaceAll(':', '\\:')}:${what}`)).join(' ')
  const shown = flags.flatMap(flag => spellings(flag).map(word => [word, flag.help] as const))
  const parts = [
    ...(commands.length === 0 ? [] : [`choices=(${described(commands)})`]),
    ...(shown.length === 0 ? [] : [`flags=(${described(shown)})`]),
    ...(names === undefined ? [] : [`names=${names}`]),
  ]
  const byFlag =
    flagValueKinds.length === 0
      ? ''
      : `\n      case $before[-1] in ` +
        `${flagValueKinds.map(([flag, kind]) => `${flag}) names=${kind} ;;`).join(' ')} esac`
  return `    ${paths.map(path => quote(path)).join(' | ')}) ${parts.length === 0 ? ':' : parts.join('; ')}${byFlag} ;;`
}
