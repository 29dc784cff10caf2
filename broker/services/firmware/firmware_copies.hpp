// broker/services/firmware/firmware_copies.hpp
//
// FirmwareCopies makes a node's directory follow the catalogue, in a cluster without a bucket. In
// each round it lists the files of all data nodes, copies those that this node lacks, and deletes
// the obsolete ones. This is the only way in which a file spreads: an upload just waits for it.
//
// Used on shard 0. Owned by FirmwareService. It holds the list of each node's files.
#pragma once

#include "broker/services/firmware/copy_fetcher.hpp"
#include "broker/services/firmware/data_nodes.hpp"

namespace naru::broker {

class FirmwareCopies {
 public:
  // What the node lends. Each part outlives this object.
  struct Host {
    Control& control;
    RecordMirror& mirror;
    CopyHealth& health;  // Each round replaces it.
    bool is_witness = false;
  };
  FirmwareCopies(Host host, FirmwareFiles& files, std::shared_ptr<DirectoryStore> directory)
      : host_(host),
        files_(files),
        directory_(std::move(directory)),
        fetcher_(host.control, files) {}

  // Runs rounds until stop(). A witness runs none.
  awaitable<void> run();
  void stop();

  bool is_witness() const { return host_.is_witness; }
  CopyFetcher& fetcher() { return fetcher_; }
  // While the result lives, no round deletes the file or reports it as having too few copies.
  std::shared_ptr<const Bytes> mark_uploading(Bytes key);

  // These three call the DirectoryStore on the thread of FirmwareFiles.
  awaitable<Result<FileSizes>> list();
  awaitable<Result<Bytes>> read(Bytes key, ByteRange range);
  awaitable<Result<void>> rename(Bytes from, Bytes to);

  // Reads from any other node that has the file.
  awaitable<Result<Bytes>> read_elsewhere(Bytes key, ByteRange range);

 private:
  awaitable<void> run_round();
  awaitable<void> list_others();
  awaitable<void> delete_obsolete();
  void note_uploads();
  void report();

  const Host host_;
  FirmwareFiles& files_;
  const std::shared_ptr<DirectoryStore> directory_;
  CopyFetcher fetcher_;
  std::vector<std::weak_ptr<const Bytes>> uploads_;
  // These three are those of the latest round.
  std::shared_ptr<const storage::Definitions> records_;
  DataNodes nodes_;
  CopyFacts facts_;
  bool is_stopped_ = false;
};

}  // namespace naru::broker
