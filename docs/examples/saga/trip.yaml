# Books a flight and a hotel, and cancels the flight if the hotel refuses.
# Before you apply this spec, run: jobctl stream create trips --allow-loops
name: trip
type: js
module: trip.js
trigger:
  stream: {topic: trips, batch_timeout: 0s}
