// The manuals of 0.6.0 and 0.7.0 began a rollback with these commands, so such data may exist.
db.photos.updateMany({ private: true, "preset.name": { $ne: "private-photo" } }, [
  { $set: { own_preset: { name: "$preset.name", serve: { $ifNull: ["$preset.own_serve", "$preset.serve"] } } } },
  { $set: { "preset.name": "private-photo", "preset.serve": "signed" } },
]);
db.photos.updateMany({ private: true, "trash.fields.preset.name": { $nin: [null, "private-photo"] } }, [
  { $set: { own_preset: {
    name: "$trash.fields.preset.name",
    serve: { $ifNull: ["$trash.fields.preset.own_serve", "$trash.fields.preset.serve"] },
  } } },
  { $set: { "trash.fields.preset.name": "private-photo", "trash.fields.preset.serve": "signed" } },
]);
