/**
 * The codec's static table of object shapes, like that of HPACK (RFC 7541, appendix A). Objects of these shapes, which cover
 * most data, are encoded without their field names.
 *
 * A table is part of the wire format and of every file. A change needs a new cluster version, and may only append. Beyond
 * 32 shapes, each would take two bytes and need a mechanism of the library that trusts its input.
 *
 * A shape that only messages use may be replaced with a new `wireVersion`. The old shape must stay readable (`replaced`),
 * because a client may have stored a value of that shape.
 */
export const shapes: readonly string[] = [
  // rows and operations
  'value,version',
  'value',
  'version',
  'keyspace,key',
  'op,keyspace,key',
  'op,keyspace,key,value',
  'op,keyspace,key,version',
  'op,keyspace,key,amount,min',
  'user,items,total,paid',
  // log entries of groups
  'type,ballot,slot,value,chosen',
  'type,ballot,slot,incarnation',
  'round,by',
  'timeMs,tx',
  // sessions
  'session,sequence',
  'type,operations,id,firstIncomplete,deadlineMs',
  'type,tx,attempt,epoch,firstIncomplete,operations',
  'type,tag,epoch,keys,fast',
  'type,tag,values',
  'type,id,outcome',
  'status,results',
  // transactions over groups
  'index,operation',
  'index,result',
  'group,operations',
  'group,prepared,results',
  'tx,attempt',
  'tx,attempt,group',
  'tx,attempt,prepared',
  'type,id,shares,epoch,firstIncomplete,patienceMs,send,after',
  'type,tx,attempt,age,epoch,coordinator,participants,operations',
  'type,tx,attempt,nonce,group,vote,prepared,results',
  'type,tx,attempt,epoch,firstIncomplete,operations,votes',
  'type,coordinator,commit,abort',
]

/**
 * The table for the batches of a log. The first table is full, and lacks the operations of applications, whose field names
 * would take most of the time to encode and decode a small write. A batch starts with the first shape, which tells the tables apart.
 */
export const batchShapes: readonly string[] = [
  'timeMs,wallMs,commands,rules',
  // commands
  'type,tx,attempt,epoch,firstIncomplete,operations',
  'type,tx,attempt,epoch,firstIncomplete,operations,votes',
  'type,tx,attempt,age,epoch,coordinator,participants,operations',
  'type,coordinator,commit,abort',
  'timeMs,tx',
  'group,prepared,results',
  'tx,attempt',
  'tx,attempt,group',
  'tx,attempt,prepared',
  'index,result',
  // operations
  'index,operation',
  'op,keyspace,key',
  'op,keyspace,key,value',
  'op,keyspace,key,value,version',
  'op,keyspace,key,value,version,indexLabels',
  'op,keyspace,key,version',
  'op,keyspace,key,version,indexLabels',
  'op,keyspace,key,version,ranges',
  'op,keyspace,key,amount,min',
  'type,index,from,to,position',
  // rows and results
  'value,version',
  'value',
  'version',
  'user,items,total,paid',
  '$text',
  '$text,form',
  '$text,timers',
  'state',
  'state,timers',
]

/** The shape before a vote had a nonce. */
export const replaced: Readonly<Record<string, string>> = {
  'type,tx,attempt,nonce,group,vote,prepared,results': 'type,tx,attempt,group,vote,prepared,results',
}
