import type { Table } from '../command/command.ts'
import { completionNodes, quote, valueFlags, type CompletionNode } from './completion-data.ts'
import type { DescribedCommand, DescribedFlag } from './described.ts'

/** Code for bash and zsh that finds the command being completed, and collects the global flags for `__names`. */
export function findCommandSnippet(table: Table, nodes: readonly CompletionNode[]): string {
  const all = nodes.flatMap(({ paths }) => paths).join(' ')
  return `  local at= word skip= globals=()
  for word in "\${before[@]}"; do
    if [[ -n $skip ]]; then skip=; globals+=("$word"); continue; fi
    case $word in
      -*)
        [[ -n $at ]] && continue
        globals+=("$word")
        case $word in ${valueFlags(table)}) skip=1 ;; esac
        ;;
      *) case " ${all} " in *" $at/$word "*) at=$at/$word ;; esac ;;
    esac
  done`
}

export function spellings({ name, short }: DescribedFlag): readonly string[] {
  return [`--${name}`, ...(short === undefined ? [] : [`-${short}`])]
}

export function bashScript(table: Table, commands: readonly DescribedCommand[]): string {
  const nodes = completionNodes(table, commands)
  return `# Completion of ${table.program} for bash.
_${table.program}() {
  local current=\${COMP_WORDS[COMP_CWORD]} before=("\${COMP_WORDS[@]:1:COMP_CWORD-1}")
  local choices= flags= names= pair
${findCommandSnippet(table, nodes)}
  case $at in
${nodes.map(nodeCase).join('\n')}
  esac
  if [[ $current == -* ]]; then
    choices=$flags
  elif [[ -n $names ]]; then
    choices=$("\${COMP_WORDS[0]}" "\${globals[@]}" __names "$names" 2>/dev/null)
    # Only these kinds may stand beside a path.
    [[ $names =~ ^(words:|containers|volumes|secrets|configs)$ || $at == *cp ]] || compopt +o default 2>/dev/null
  fi
  # A colon parts words for bash, and not for us.
  if [[ $current != -* && \${COMP_LINE:0:COMP_POINT} =~ ([^[:space:]]*:)([^[:space:]:]*)$ ]]; then
    current=\${BASH_REMATCH[2]}
    mapfile -t COMPREPLY < <(compgen -W "$choices" -- "\${BASH_REMATCH[0]}")
    COMPREPLY=("\${COMPREPLY[@]#"\${BASH_REMATCH[1]}"}")
    return
  fi
  mapfile -t COMPREPLY < <(compgen -W "$choices" -- "$current")
}
complete -o default -F _${table.program} ${table.program}
`
}

function nodeCase({ paths, commands, flags, names, flagValueKinds }: CompletionNode): string {
  const patterns = paths.map(path => quote(path)).join(' | ')
  const parts = [
    ...(commands.length === 0 ? [] : [`choices=${quote(commands.map(([word]) => word).join(' '))}`]),
    ...(flags.length === 0 ? [] : [`flags=${quote(flags.flatMap(spellings).join(' '))}`]),
    ...(names === undefined ? [] : [`names=${names}`]),
  ]
  const byFlag =
    flagValueKinds.length === 0
      ? ''
      : `\n      case \${before[-1]} in ` +
        `${flagValueKinds.map(([flag, kind]) => `${flag}) names=${kind} ;;`).join(' ')} esac`
  return `    ${patterns}) ${parts.length === 0 ? ':' : parts.join(' ')}${byFlag} ;;`
}
