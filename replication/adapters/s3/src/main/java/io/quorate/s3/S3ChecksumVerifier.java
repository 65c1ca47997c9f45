package io.quorate.s3;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;
import java.util.HexFormat;
import java.util.zip.CRC32;
import software.amazon.awssdk.services.s3.model.HeadObjectResponse;

/** Compares a piece with the checksum that S3 has stored for an object. */
final class S3ChecksumVerifier {
  private S3ChecksumVerifier() {}

  /** Uses the ETag if there is no CRC32. The ETag is the MD5, except with SSE-KMS or SSE-C. */
  static boolean match(HeadObjectResponse found, byte[] piece, int length) {
    if (found.checksumCRC32() != null) {
      CRC32 crc = new CRC32();
      crc.update(piece, 0, length);
      byte[] checksum = ByteBuffer.allocate(Integer.BYTES).putInt((int) crc.getValue()).array();
      return Base64.getEncoder().encodeToString(checksum).equals(found.checksumCRC32());
    }
    try {
      MessageDigest md5 = MessageDigest.getInstance("MD5");
      md5.update(piece, 0, length);
      return ('"' + HexFormat.of().formatHex(md5.digest()) + '"').equals(found.eTag());
    } catch (NoSuchAlgorithmException e) {
      return false;
    }
  }
}
