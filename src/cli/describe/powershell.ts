import type { Table } from '../command/command.ts'
import { spellings } from './bash.ts'
import { completionNodes, valueFlags, type CompletionNode } from './completion-data.ts'
import type { DescribedCommand } from './described.ts'

/** The completion script for PowerShell. It is ASCII, since version 5 reads a program's output in an old code page. */
export function powershellScript(table: Table, commands: readonly DescribedCommand[]): string {
  const { program } = table
  const names = ['', '.exe', '.cmd', '.ps1'].map(ending => program + ending)
  return `# Completion of ${program} for PowerShell.
Register-ArgumentCompleter -Native -CommandName ${names.join(', ')} -ScriptBlock {
  param($current, $line, $cursor)
  $places = @{
${nodeLines(completionNodes(table, commands)).join('\n')}
  }
  $before = @($line.CommandElements | Where-Object { $_.Extent.EndOffset -lt $cursor } | ForEach-Object { "$_" })
  $at = ''; $skip = $false; $globals = @()
  foreach ($word in $before | Select-Object -Skip 1) {
    if ($skip) { $skip = $false; $globals += $word }
    elseif (-not $word.StartsWith('-')) { if ($places.ContainsKey("$at/$word")) { $at = "$at/$word" } }
    elseif ($at -eq '') { $globals += $word; $skip = ${listOf(valueFlags(table).split(' | '))} -ccontains $word }
  }
  $choices, $flags, $names, $flagValueKinds = $places[$at]
  if ($flagValueKinds.ContainsKey($before[-1])) { $names = $flagValueKinds[$before[-1]] }
  if ($current.StartsWith('-')) { $choices = $flags }
  elseif ($names) { $choices = & $before[0] @globals __names $names 2>$null }
  $choices | Where-Object { $_ -and $_.StartsWith($current) }
}
`
}

/** One hash table entry per path. A group and a command may share a path, and PowerShell rejects duplicate keys. */
function nodeLines(nodes: readonly CompletionNode[]): readonly string[] {
  return [...new Set(nodes.flatMap(({ paths }) => paths))].map(path => {
    const here = nodes.filter(({ paths }) => paths.includes(path))
    const flagValueKinds = here.flatMap(node => node.flagValueKinds).map(([flag, kind]) => `'${flag}'='${kind}'`)
    const parts = [
      listOf(here.flatMap(({ commands }) => commands.map(([word]) => word))),
      listOf(here.flatMap(({ flags }) => flags.flatMap(spellings))),
      `'${here.at(-1)?.names ?? ''}'`,
      `@{${flagValueKinds.join(';')}}`,
    ]
    return `    '${path}' = ${parts.join(', ')}`
  })
}

function listOf(words: readonly string[]): string {
  return `@(${words.map(word => `'${word}'`).join(',')})`
}
