/** Remedies that several storage errors share. A test runs the commands in them. */

/** Completes a sentence about the only copy of the data. A restore needs an empty folder, and nothing is deleted. */
export function salvageRemedy(dataFolder?: string): string {
  const folder = dataFolder === undefined ? 'DATA_FOLDER' : shellWord(dataFolder)
  return (
    `save the intact data with \`synod backup --from ${folder} salvaged.synod\`, which lists any loss. ` +
    'Then restore a backup (that file or your own) into a new data folder: ' +
    "`synod start --restore salvaged.synod --data restored`, or in an application `join({ restore: 'salvaged.synod', data: 'restored' })`"
  )
}

/** For code that cannot know whether the node has peers. */
export function corruptionRemedy(dataFolder: string): string {
  return (
    'if other nodes have the data, move the data folder aside and start again, and the node recovers from its peers. ' +
    `Otherwise, ${salvageRemedy(dataFolder)}`
  )
}

function shellWord(text: string): string {
  return /^[\w./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
}
